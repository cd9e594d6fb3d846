const call = (name: string): string => `{{ template "${name}" . }}`;
const [product, link, subject, body] = [
  call("__alertmanager"),
  call("__alertmanagerURL"),
  call("__subject"),
  call("mon.body"),
];

/** Repeats `item` for the first 100 alerts, and counts the rest. */
const eachAlert = (item: string): string =>
  `{{ range $i, $_ := . }}{{ if eq $i 100 }}and {{ len (slice $ 100) }} more\n{{ break }}{{ end }}${item}{{ end }}`;

/** Lists the firing alerts and then the resolved ones, each under a heading. */
const sections = (heading: (title: string) => string, list: string): string =>
  ["Firing", "Resolved"]
    .map((title) => `{{ with .Alerts.${title} }}${heading(title)}${call(list)}{{ end }}`)
    .join("");

const headline = "{{ or .Annotations.summary .Labels.alertname }}";
const otherAnnotations = '(.Annotations.Remove (stringSlice "summary")).SortedPairs';

/**
 * The templates that Alertmanager defines, by name. Users' templates call them and redefine them, so the names are Alertmanager's. The
 * texts are mon's.
 */
export const defaultTemplates: Readonly<Record<string, string>> = {
  __alertmanager: "mon",
  __alertmanagerURL: "{{ with .ExternalURL }}{{ . }}/#/alerts{{ end }}",
  __subject:
    "[{{ toUpper .Status }}{{ with .Alerts.Firing }}:{{ len . }}{{ end }}]{{ range .GroupLabels.Values }} {{ . }}{{ end }}" +
    '{{ with (.CommonLabels.Remove .GroupLabels.Names).Values }} ({{ join " " . }}){{ end }}',
  __description: "",
  // Apart from values, this list has no character that is special in any of Telegram's modes.
  __text_alert_list: eachAlert(
    `${headline}\n{{ range ${otherAnnotations} }}{{ .Name }}: {{ .Value }}\n{{ end }}{{ .Labels }}\n{{ with .GeneratorURL }}{{ . }}\n{{ end }}\n`,
  ),
  __text_alert_list_markdown: eachAlert(
    `**${headline}**\n\n{{ range ${otherAnnotations} }}- {{ .Name }}: {{ .Value }}\n{{ end }}- {{ .Labels }}\n` +
      "{{ with .GeneratorURL }}- [Open the alert]({{ . }})\n{{ end }}\n",
  ),
  "mon.html_alert_list": eachAlert(
    `<p><b>${headline}</b><br>\n{{ range ${otherAnnotations} }}{{ .Name }}: {{ .Value }}<br>\n{{ end }}<small>{{ .Labels }}</small>` +
      '{{ with .GeneratorURL }}<br>\n<a href="{{ . }}">Open the alert</a>{{ end }}</p>\n',
  ),
  "mon.body": sections((title) => `${title}:\n`, "__text_alert_list"),
  "mon.markdown_body": sections((title) => `${title}:\n\n`, "__text_alert_list_markdown"),

  "discord.default.content": "",
  "discord.default.message": body,
  "discord.default.title": subject,
  "email.default.html": `<!DOCTYPE html>\n<html><body style="font-family: sans-serif">\n<h2>${subject}</h2>\n${sections((title) => `<h3>${title}</h3>\n`, "mon.html_alert_list")}</body></html>\n`,
  "email.default.subject": subject,
  "msteams.default.summary": subject,
  "msteams.default.text": call("mon.markdown_body"),
  "msteams.default.title": subject,
  "msteamsv2.default.text": call("mon.markdown_body"),
  "msteamsv2.default.title": subject,
  "opsgenie.default.description": body,
  "opsgenie.default.message": subject,
  "opsgenie.default.source": link,
  "pagerduty.default.client": product,
  "pagerduty.default.clientURL": link,
  "pagerduty.default.description": subject,
  "pagerduty.default.instances": call("__text_alert_list"),
  "pushover.default.message": body,
  "pushover.default.title": subject,
  "pushover.default.url": link,
  "slack.default.callbackid": "",
  "slack.default.color": "{{ if .Alerts.Firing }}danger{{ else }}good{{ end }}",
  "slack.default.fallback": call("slack.default.title"),
  "slack.default.footer": "",
  "slack.default.iconemoji": "",
  "slack.default.iconurl": "",
  "slack.default.pretext": "",
  "slack.default.text": "",
  "slack.default.title": subject,
  "slack.default.titlelink": link,
  "slack.default.username": product,
  "telegram.default.message": body,
  "wechat.default.agent_id": "",
  "wechat.default.message": `${subject}\n${body}`,
  "wechat.default.to_party": "",
  "wechat.default.to_tag": "",
  "wechat.default.to_user": "",
};
