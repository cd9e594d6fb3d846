import { alertmanagerFunctions } from "../template/alertmanager-functions.ts";
import { alertList, KeyValues, TaggedStruct, withStatus } from "../template/alertmanager-types.ts";
import { execute } from "../template/execute.ts";
import { parseTemplate } from "../template/parse.ts";
import type { ParsedTemplate } from "../template/syntax.ts";
import { fail } from "../template/template-error.ts";
import { Time } from "../template/time.ts";
import { sampleMessages } from "./sample-messages.ts";
import type { WebhookAlert, WebhookMessage } from "./webhook-message.ts";

const functionNames: ReadonlySet<string> = new Set(Object.keys(alertmanagerFunctions("", 0)));

/** A template for the body of a notification, with the fields, methods and functions of Alertmanager's templates. */
export class WebhookTemplate {
  readonly #text: string;
  readonly #parsed: ParsedTemplate;

  /** @throws {TemplateError} for invalid syntax or an unknown function */
  constructor(text: string) {
    this.#text = text;
    this.#parsed = parseTemplate(text, functionNames, []);
  }

  /**
   * @param nowMs - the time for the functions `now` and `since`; by default the latest time in the message
   * @throws {TemplateError} for an unknown field or method, or an invalid argument
   */
  render(message: WebhookMessage, nowMs: number = latestTimeMs(message)): string {
    const functions = alertmanagerFunctions(message.externalURL, nowMs);
    return execute(this.#parsed, { functions, data: dataOf(message), variables: [] });
  }

  /** Renders sample notifications, firing and resolved, to find errors before a real alert does. @throws {TemplateError} */
  check(): void {
    // The samples have every label and annotation that the template reads, because real alerts are expected to have them.
    const references = this.#text.matchAll(/(?:Labels|Annotations)(?:\.(\w+)|\s+"([^"]+)")/g);
    const names = Array.from(references, ([, field, key]) => field ?? key!);
    const bodies = sampleMessages(names).map((message) => this.render(message));
    if (bodies.some((body) => body.trim() !== "")) return;
    const [name] = this.#parsed.defined.keys();
    fail(
      `the template produces an empty body${name === undefined ? "" : `: add {{ template "${name}" . }}`}`,
    );
  }
}

function latestTimeMs({ alerts }: WebhookMessage): number {
  return Math.max(0, ...alerts.flatMap(({ startsAt, endsAt }) => [startsAt, endsAt].map(Date.parse)));
}

function dataOf(message: WebhookMessage): TaggedStruct {
  const alerts = message.alerts.map(alertOf);
  const fields = {
    Receiver: message.receiver,
    Status: message.status,
    Alerts: alertList(alerts),
    NotificationReason: message.status === "resolved" ? "all alerts resolved" : "unknown",
    GroupLabels: new KeyValues(Object.entries(message.groupLabels)),
    CommonLabels: new KeyValues(Object.entries(message.commonLabels)),
    CommonAnnotations: new KeyValues(Object.entries(message.commonAnnotations)),
    RouteLabels: new KeyValues([]),
    ExternalURL: message.externalURL,
    // These two are mon's shorthands for `.Alerts.Firing` and `.Alerts.Resolved`.
    Firing: withStatus(alerts, "firing"),
    Resolved: withStatus(alerts, "resolved"),
  };
  return new TaggedStruct("template.Data", fields, message);
}

function alertOf(alert: WebhookAlert): TaggedStruct {
  const fields = {
    Status: alert.status,
    Labels: new KeyValues(Object.entries(alert.labels)),
    Annotations: new KeyValues(Object.entries(alert.annotations)),
    StartsAt: Time.parse(alert.startsAt) ?? Time.zero,
    EndsAt: Time.parse(alert.endsAt) ?? Time.zero,
    GeneratorURL: alert.generatorURL,
    Fingerprint: alert.fingerprint,
  };
  return new TaggedStruct("template.Alert", fields, alert);
}
