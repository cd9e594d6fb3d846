import { readSecret } from "@mon/config-file/internal";
import type { WebhookMessage } from "../../notify/webhook-message.ts";
import type { IntegrationKind } from "../config-entry.ts";
import { resultOf } from "../http-post.ts";
import { RefusalError } from "../integration.ts";
import { readPayload, withoutEmpty } from "../payload.ts";
import { truncate } from "../truncate.ts";

const summaryLengthMax = 1_024;
const eventBytesMax = 512_000;
/** The number of firing and of resolved alerts in an event that would otherwise be too large. */
const listedAlertsMax = 100;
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
    // This refuses details that are not a mapping.
    section.section("details");
    const details = readPayload(entry, "details");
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
      const own = Object(details(render));
      let event = eventOf({ ...defaultDetails(attempt.message), ...own });
      if (isTooLarge(event)) event = eventOf({ ...defaultDetails(attempt.message, listedAlertsMax), ...own });
      if (isTooLarge(event))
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

function defaultDetails({ alerts }: WebhookMessage, alertsMax?: number): object {
  const { firing = [], resolved = [] } = Object.groupBy(alerts, ({ status }) => status);
  return {
    firing: firing.slice(0, alertsMax),
    resolved: resolved.slice(0, alertsMax),
    num_firing: firing.length,
    num_resolved: resolved.length,
  };
}

function isTooLarge(event: object): boolean {
  return Buffer.byteLength(JSON.stringify(event)) > eventBytesMax;
}
