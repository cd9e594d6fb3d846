import { alertmanagerFunctions, parseNotificationTemplate } from "../template/alertmanager-functions.ts";
import { execute } from "../template/execute.ts";
import type { ParsedTemplate } from "../template/syntax.ts";
import { fail } from "../template/template-error.ts";
import { sampleMessages } from "./sample-messages.ts";
import { templateDataOf } from "./template-data.ts";
import type { WebhookMessage } from "./webhook-message.ts";

/** A template for the body of a notification, with the fields, methods and functions of Alertmanager's templates. */
export class WebhookTemplate {
  readonly #text: string;
  readonly #parsed: ParsedTemplate;

  /** @throws {TemplateError} for invalid syntax or an unknown function */
  constructor(text: string) {
    this.#text = text;
    this.#parsed = parseNotificationTemplate(text);
  }

  /**
   * @param nowMs - the time for the functions `now` and `since`; by default the latest time in the message
   * @throws {TemplateError} for an unknown field or method, or an invalid argument
   */
  render(message: WebhookMessage, nowMs: number = latestTimeMs(message)): string {
    const functions = alertmanagerFunctions(message.externalURL, nowMs);
    return execute(this.#parsed, { functions, data: templateDataOf(message), variables: [] });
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
