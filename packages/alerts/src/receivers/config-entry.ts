import type { Secret } from "@mon/config-file/internal";
import { type ConfigSection, readSecret } from "@mon/config-file/internal";
import { parseNotificationTemplate } from "../template/alertmanager-functions.ts";
import { TemplateError } from "../template/template-error.ts";
import type { Attempt } from "./attempt.ts";
import {
  type GlobalSecret,
  type GlobalSettings,
  type GlobalUrl,
  readOptionalUrl,
  readSecretUrl,
} from "./global-settings.ts";
import type { RateLimit, SendResult } from "./integration.ts";
import type { Markup } from "./markup.ts";
import type { FieldTemplate, Render } from "./notification-templates.ts";

/** A kind of integration in alertmanager.yml, such as the entries of `slack_configs`. */
export interface IntegrationKind {
  /** The default of `send_resolved`. */
  readonly sendResolved: boolean;
  readonly rateLimits?: readonly RateLimit[];
  readonly concurrency?: number;
  /** Reads an entry, and returns the function that sends its messages. @throws {RangeError} that names the field */
  read(entry: ConfigEntry): (attempt: Attempt) => Promise<SendResult>;
}

/** An entry of a list such as `slack_configs`, or a mapping within it. Its methods throw a RangeError that names the field. */
export class ConfigEntry {
  readonly section: ConfigSection;
  readonly global: GlobalSettings;
  /** All templates that were read from the entry. */
  readonly templates: FieldTemplate[];

  constructor(section: ConfigSection, global: GlobalSettings, templates: FieldTemplate[] = []) {
    this.section = section;
    this.global = global;
    this.templates = templates;
  }

  /** Reads a template. If the field is missing, the result calls the template `defaultName`, or else is empty. */
  template(name: string, defaultName?: string): FieldTemplate {
    return this.parse(name, this.section.string(name, defaultName && `{{ template "${defaultName}" . }}`));
  }

  /** Reads templates that have no default. The returned function renders them into an object with the same field names. */
  fields<Name extends string>(...names: Name[]): (render: Render, markup?: Markup) => Record<Name, string> {
    const templates = names.map((name) => [name, this.template(name)] as const);
    // The cast restores the names, which `fromEntries` widens to strings.
    return (render, markup) =>
      Object.fromEntries(templates.map(([name, template]) => [name, render(template, markup)])) as Record<
        Name,
        string
      >;
  }

  require(...names: string[]): void {
    for (const name of names) if (this.section.string(name) === "") this.missing(name);
  }

  /**
   * Parses the text of a field. Alertmanager accepts a file with an invalid template, and fails only the messages that need it. So this
   * is a warning, and the other receivers of the file keep working.
   */
  parse(name: string, text: string): FieldTemplate {
    const field = `${this.section.path}.${name}`;
    if (text.includes("#/silences/new"))
      this.section.note(
        "differs",
        name,
        "the console has no page #/silences/new; link to .GeneratorURL, where the alert can be silenced",
      );
    try {
      const template = { field, ...parseNotificationTemplate(text) };
      this.templates.push(template);
      return template;
    } catch (error) {
      if (!(error instanceof TemplateError)) throw error;
      this.section.note(
        "warning",
        name,
        `the template is invalid, so its messages will fail: ${error.message}`,
      );
      return { field, body: [], defined: new Map(), error };
    }
  }

  /** Reads a required secret from the field `name` or `name_file`, or else from `global`. */
  secret(name: string, globalName?: GlobalSecret): Secret {
    return (
      readSecret(this.section, name) ??
      (globalName && this.global.secrets[globalName]) ??
      this.missing(name, `${name}_file`, globalName && `global.${globalName}`)
    );
  }

  secretUrl(name: string): Secret {
    return readSecretUrl(this.section, name) ?? this.missing(name, `${name}_file`);
  }

  url(name: string, globalName: GlobalUrl): string {
    return readOptionalUrl(this.section, name) ?? this.global.urls[globalName];
  }

  /** Reads a nested mapping; undefined if it is missing. */
  nested<Result>(name: string, read: (entry: ConfigEntry) => Result): Result | undefined {
    const section = this.section.section(name);
    return this.section.has(name) ? this.#read(section, read) : undefined;
  }

  list<Item>(name: string, read: (entry: ConfigEntry) => Item): Item[] {
    return this.section.sections(name).map((section) => this.#read(section, read));
  }

  /** Reports a required field, with the fields that can replace it. */
  missing(name: string, ...alternatives: (string | undefined)[]): never {
    const others = alternatives.filter(Boolean).join(" or ");
    throw this.section.error(name, `this field is required${others && `, unless ${others} is set`}`);
  }

  #read<Result>(section: ConfigSection, read: (entry: ConfigEntry) => Result): Result {
    const result = read(new ConfigEntry(section, this.global, this.templates));
    section.refuseUnread();
    return result;
  }
}
