import type { ConfigSection, Finding, HttpClientConfig } from "@mon/config-file/internal";
import { Attempt } from "./attempt.ts";
import { ConfigEntry, type IntegrationKind } from "./config-entry.ts";
import { type GlobalSettings, readGlobalSettings, readHttpConfig } from "./global-settings.ts";
import type { Integration } from "./integration.ts";
import { discord } from "./integrations/discord.ts";
import { email } from "./integrations/email.ts";
import { msteams, msteamsv2 } from "./integrations/msteams.ts";
import { opsgenie } from "./integrations/opsgenie.ts";
import { pagerduty } from "./integrations/pagerduty.ts";
import { pushover } from "./integrations/pushover.ts";
import { slack } from "./integrations/slack.ts";
import { telegram } from "./integrations/telegram.ts";
import { webhook } from "./integrations/webhook.ts";
import { wechat } from "./integrations/wechat.ts";
import type { FieldTemplate, NotificationTemplates } from "./notification-templates.ts";
import type { IntegrationDeps } from "./transport.ts";

/** The receivers of an alertmanager.yml. Secrets are held only in closures. */
export interface ReceiversConfig {
  /** The glob patterns under `templates`. */
  readonly templateFiles: readonly string[];
  readonly receivers: readonly ReceiverConfig[];
}

export interface ReceiverConfig {
  readonly name: string;
  readonly integrations: readonly IntegrationConfig[];
}

export interface IntegrationConfig extends Pick<Integration, "name" | "sendResolved"> {
  /** The templates of its fields. */
  readonly templates: readonly FieldTemplate[];
  create(templates: NotificationTemplates, deps: IntegrationDeps): Integration;
}

const kinds: Readonly<Record<string, IntegrationKind>> = {
  webhook,
  email,
  pagerduty,
  opsgenie,
  wechat,
  slack,
  pushover,
  telegram,
  discord,
  msteams,
  msteamsv2,
};
const unsupportedKinds = [
  "hipchat",
  "incidentio",
  "jira",
  "mattermost",
  "rocketchat",
  "sns",
  "victorops",
  "webex",
];
/** The kinds whose messages have markup that Alertmanager does not escape. */
const chatKinds = ["discord", "msteams", "msteamsv2", "slack", "telegram", "wechat"];

/**
 * Reads `global`, `templates` and `receivers` from the top level of an alertmanager.yml, and records findings there.
 *
 * @throws {RangeError} that names the field
 */
export function readReceivers(root: ConfigSection): ReceiversConfig {
  const global = readGlobalSettings(root.section("global"));
  const sections = root.sections("receivers");
  const names = new Set<string>();
  const receivers = sections.map((section) => {
    const receiver = readReceiver(section, global);
    if (names.has(receiver.name))
      throw section.error("name", `another receiver is named ${receiver.name}; rename one`);
    names.add(receiver.name);
    return receiver;
  });
  const uses = (kind: string): boolean => sections.some((section) => section.has(`${kind}_configs`));
  if (Object.keys(kinds).some((kind) => kind !== "webhook" && uses(kind)))
    root.note(
      "differs",
      "receivers",
      "the default templates have mon's own wording, and link to its console",
    );
  if (chatKinds.some(uses))
    root.note(
      "differs",
      "receivers",
      "mentions and links with a text work in templates, but are escaped in labels and annotations",
    );
  return { templateFiles: root.files("templates"), receivers };
}

/** Returns a warning for each template that a field calls and `templates` does not define. */
export function undefinedTemplates(
  { receivers }: ReceiversConfig,
  templates: NotificationTemplates,
): Finding[] {
  const fields = receivers.flatMap(({ integrations }) => integrations.flatMap((each) => each.templates));
  return fields.flatMap((template) =>
    templates.missingFor(template).map(
      (name): Finding => ({
        kind: "warning",
        field: template.field,
        message: `the template "${name}" is not defined, so its messages will fail; check the files under templates`,
      }),
    ),
  );
}

function readReceiver(section: ConfigSection, global: GlobalSettings): ReceiverConfig {
  const name = section.string("name");
  if (name === "") throw section.error("name", "this field is required");
  const integrations = Object.entries(kinds).flatMap(([key, kind]) =>
    section
      .sections(`${key}_configs`)
      .map((entry, i) => readIntegration(`${key}[${i}]`, kind, new ConfigEntry(entry, global))),
  );
  for (const key of unsupportedKinds) {
    const remedy =
      key === "mattermost" || key === "rocketchat"
        ? "slack_configs with an incoming webhook"
        : "webhook_configs";
    section.skip(
      "unsupported",
      `${key}_configs`,
      `mon does not have this integration; use ${remedy}, or forward to an Alertmanager`,
    );
  }
  section.skip(
    "differs",
    "labels",
    "they have no effect, because mon's API does not filter receivers by label",
  );
  section.refuseUnread();
  if (integrations.length > 0)
    section.note("works", "", `${name} sends to ${integrations.map((each) => each.name).join(", ")}`);
  return { name, integrations };
}

function readIntegration(name: string, kind: IntegrationKind, entry: ConfigEntry): IntegrationConfig {
  const { section } = entry;
  const sendResolved = section.boolean("send_resolved", kind.sendResolved);
  const http = httpConfigOf(kind, entry);
  const send = kind.read(entry);
  section.refuseUnread();
  return {
    name,
    sendResolved,
    templates: entry.templates,
    create: (templates, deps) => ({
      name,
      sendResolved,
      rateLimits: kind.rateLimits ?? [],
      concurrency: kind.concurrency,
      send: async (notification, signal) =>
        await send(new Attempt(notification, signal, { ...deps, templates, http, field: section.path })),
    }),
  };
}

/** An entry's own `http_config` replaces the global one. As in Alertmanager, only Teams workflows still inherit `proxy_url`. */
function httpConfigOf(kind: IntegrationKind, { section, global }: ConfigEntry): HttpClientConfig {
  if (kind === email) return {};
  const http = readHttpConfig(section) ?? global.http;
  const url = http.proxy?.url ?? global.http.proxy?.url;
  return kind === msteamsv2 && url !== undefined ? { ...http, proxy: { ...http.proxy, url } } : http;
}
