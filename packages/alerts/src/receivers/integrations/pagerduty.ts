import { readSecret } from "@mon/config-file/internal";
import type { ConfigEntry, IntegrationKind } from "../config-entry.ts";
import { resultOf } from "../http-post.ts";
import { RefusalError } from "../integration.ts";
import type { Render } from "../notification-templates.ts";
import { readPayload, withoutEmpty } from "../payload.ts";
import { truncate } from "../truncate.ts";

const summaryLengthMax = 1_024;
const eventBytesMax = 512_000;
const severities = ["critical", "error", "warning", "info"];
/** PagerDuty recommends this wait after a rate limit. */
const pauseMs = 30_000;

/**
 * PagerDuty's Events API: version 1 for a `service_key`, and version 2 for a `routing_key`.
 * https://developer.pagerduty.com/docs/events-api-v2-overview
 */
export const pagerduty: IntegrationKind = {
  sendResolved: true,
  rateLimits: [{ count: 120, windowMs: 60_000 }],
  read(entry) {
    const { section } = entry;
    const [serviceKey, routingKey] = [readSecret(section, "service_key"), readSecret(section, "routing_key")];
    const secret =
      serviceKey ??
      routingKey ??
      entry.missing("routing_key", "routing_key_file", "service_key", "service_key_file");
    const isVersion1 = serviceKey !== undefined;
    const url = new URL(entry.url("url", "pagerduty_url"));
    if (isVersion1)
      url.pathname = url.pathname.replace(/\/v2\/enqueue$/, "/generic/2010-04-15/create_event.json");
    if (isVersion1 && url.host !== "events.pagerduty.com")
      section.note(
        "differs",
        "url",
        "mon also uses the configured URL with a service_key, where Alertmanager ignores it",
      );
    const description = entry.template("description", "pagerduty.default.description");
    const subject = entry.parse("description", '{{ template "__subject" . }}');
    const client = entry.template("client", "pagerduty.default.client");
    const clientUrl = entry.template("client_url", "pagerduty.default.clientURL");
    const [source, severity] = [entry.template("source"), entry.template("severity")];
    const classification = entry.fields("class", "component", "group");
    const images = entry.list("images", (image) => image.fields("src", "alt", "href"));
    const links = entry.list("links", (link) => link.fields("href", "text"));
    const details = readDetails(entry);
    const timeoutMs = section.durationMs("timeout");
    return async (attempt) => {
      const { render, isFiring, incidentKey } = attempt;
      const key = await attempt.secret(secret);
      const action = isFiring ? "trigger" : "resolve";
      // PagerDuty refuses an event without a summary, a source or a known severity. Labels and annotations may supply none.
      const text = render(description);
      const summary = truncate(text.trim() === "" ? render(subject) : text, summaryLengthMax);
      const level = render(severity).trim().toLowerCase();
      const sender = withoutEmpty({ client: render(client), client_url: render(clientUrl) });
      const version1 = (custom: object): object => ({
        service_key: key,
        incident_key: incidentKey,
        event_type: action,
        description: summary,
        details: custom,
        ...(isFiring && sender),
      });
      const version2 = (custom: object): object =>
        withoutEmpty({
          routing_key: key,
          dedup_key: incidentKey,
          event_action: action,
          payload: withoutEmpty({
            summary,
            source: render(source) || sender.client || "mon",
            severity: severities.includes(level) ? level : "error",
            ...classification(render),
            custom_details: custom,
          }),
          images: images.map((image) => image(render)).filter(({ src }) => src !== ""),
          links: links.map((link) => link(render)).filter(({ href }) => href !== ""),
          ...sender,
        });
      const eventOf = isVersion1 ? version1 : version2;
      let event = eventOf(details(render));
      if (Buffer.byteLength(JSON.stringify(event)) > eventBytesMax)
        event = eventOf({
          error: "The details were removed, because the event exceeded PagerDuty's limit of 512 KB.",
        });
      const response = await attempt.request(url, event, { timeoutMs, pauseMs });
      // Version 1 reports its rate limit with this status.
      if (isVersion1 && response.status === 403) throw new RefusalError(response.answer, { pauseMs });
      return resultOf(response);
    };
  },
};

/** Reads `details`, which add to the default ones. */
function readDetails(entry: ConfigEntry): (render: Render) => object {
  const { names } = entry.section.section("details");
  const defaults = Object.entries({
    firing: '{{ template "pagerduty.default.instances" .Alerts.Firing }}',
    resolved: '{{ template "pagerduty.default.instances" .Alerts.Resolved }}',
    num_firing: "{{ len .Alerts.Firing }}",
    num_resolved: "{{ len .Alerts.Resolved }}",
  })
    .filter(([name]) => !names.includes(name))
    .map(([name, text]) => [name, entry.parse(`details.${name}`, text)] as const);
  const own = readPayload(entry, "details", false);
  return (render) => ({
    ...Object.fromEntries(defaults.map(([name, template]) => [name, render(template)])),
    ...Object(own(render)),
  });
}
