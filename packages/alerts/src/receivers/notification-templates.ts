import { templateDataOf } from "../notify/template-data.ts";
import type { WebhookMessage } from "../notify/webhook-message.ts";
import { alertmanagerFunctions, parseNotificationTemplate } from "../template/alertmanager-functions.ts";
import { execute } from "../template/execute.ts";
import type { Node, ParsedTemplate } from "../template/syntax.ts";
import { TemplateError } from "../template/template-error.ts";
import type { Value } from "../template/value.ts";
import { defaultTemplates } from "./default-templates.ts";
import { RefusalError } from "./integration.ts";
import type { Markup } from "./markup.ts";

/** The template in one field of an integration. */
export interface FieldTemplate extends ParsedTemplate {
  /** The path of the field, for errors. */
  readonly field: string;
  /** Set if the text of the field could not be parsed. */
  readonly error?: TemplateError;
}

/** Renders a field for one notification. Without `markup`, nothing is escaped. @throws {RefusalError} */
export type Render = (template: FieldTemplate, markup?: Markup) => string;

/** The named templates that fields can call: the defaults, and those in the files under `templates`. */
export class NotificationTemplates {
  readonly #defined = new Map(
    Object.entries(defaultTemplates).map(([name, text]) => [name, parseNotificationTemplate(text).body]),
  );

  /**
   * Adds the definitions of a file. As in Go, the text outside them becomes a template with the file's base name, and a definition
   * replaces an earlier one unless it is blank.
   *
   * @throws {TemplateError} for invalid syntax
   */
  add(baseName: string, text: string): void {
    const { body, defined } = parseNotificationTemplate(text);
    for (const [name, nodes] of [[baseName, body] as const, ...defined]) {
      const isBlank = nodes.every((node) => node.kind === "text" && node.text.trim() === "");
      if (!isBlank || !this.#defined.has(name)) this.#defined.set(name, nodes);
    }
  }

  /** Returns the names of the undefined templates that a field calls, directly or through others. */
  missingFor(template: FieldTemplate): string[] {
    const defined = this.#definedFor(template);
    const called = new Set(callsIn(template.body));
    for (const name of called) for (const next of callsIn(defined.get(name) ?? [])) called.add(next);
    return [...called].filter((name) => !defined.has(name));
  }

  /** @param routeLabel - replaces the message's route labels while these are being rendered */
  rendererFor(message: WebhookMessage, nowMs: number, routeLabel?: (name: string) => string): Render {
    const labels = new Map(Object.entries(message.routeLabels ?? {}));
    const functions = alertmanagerFunctions(
      message.externalURL,
      nowMs,
      routeLabel ?? ((name) => labels.get(name) ?? ""),
    );
    let data: Value;
    return (template, markup) => {
      data ??= templateDataOf(message);
      try {
        if (template.error !== undefined) throw template.error;
        // A message about a very large group is shortened rather than lost.
        const scope = { functions, data, variables: [], escaper: markup?.(), truncates: true };
        return execute({ body: template.body, defined: this.#definedFor(template) }, scope);
      } catch (error) {
        if (!(error instanceof TemplateError)) throw error;
        throw new RefusalError(`${template.field}: ${error.message}`, {
          isRetryable: false,
          isAboutContent: error !== template.error,
        });
      }
    };
  }

  #definedFor({ defined }: ParsedTemplate): ParsedTemplate["defined"] {
    return defined.size === 0 ? this.#defined : new Map([...this.#defined, ...defined]);
  }
}

function callsIn(nodes: readonly Node[]): string[] {
  return nodes.flatMap((node) => {
    if (node.kind === "template") return [node.name];
    return "body" in node ? callsIn([...node.body, ...node.otherwise]) : [];
  });
}
