import type { HttpClientConfig, Secret, TlsConfig } from "@mon/config-file/internal";
import {
  type ConfigSection,
  readHttpClientConfig,
  readSecret,
  readTlsConfig,
  readUrl,
} from "@mon/config-file/internal";

/** The defaults of all integrations, from the section `global`. */
export interface GlobalSettings {
  readonly http: HttpClientConfig;
  readonly smtp: SmtpSettings;
  readonly urls: Readonly<Record<GlobalUrl, string>>;
  readonly secrets: Readonly<Record<GlobalSecret, Secret | undefined>>;
  readonly wechatCorpId: string;
}

export type GlobalUrl =
  | "opsgenie_api_url"
  | "pagerduty_url"
  | "slack_app_url"
  | "telegram_api_url"
  | "wechat_api_url";
export type GlobalSecret =
  | "opsgenie_api_key"
  | "slack_api_url"
  | "slack_app_token"
  | "telegram_bot_token"
  | "wechat_api_secret";

/** The fields that `global` has with the prefix `smtp_`, and an e-mail integration without it. */
export interface SmtpSettings {
  readonly smarthost: { readonly host: string; readonly port: number } | undefined;
  readonly from: string;
  readonly hello: string;
  readonly username: string;
  readonly password: Secret | undefined;
  readonly cramSecret: Secret | undefined;
  readonly requiresTls: boolean;
  readonly isImplicitTls: boolean | undefined;
  readonly tls: TlsConfig;
}

const servicePorts: ReadonlyMap<string, number> = new Map([
  ["smtp", 25],
  ["smtps", 465],
  ["submission", 587],
]);

/** The defaults of integrations that mon does not have. */
const unusedField =
  /^(?:(?:hipchat|jira|rocketchat|victorops|webex)_api_url|(?:hipchat_auth_token|mattermost_webhook_url|rocketchat_token(?:_id)?|victorops_api_key)(?:_file)?)$/;

export function readGlobalSettings(section: ConfigSection): GlobalSettings {
  const url = (name: GlobalUrl, fallback: string): string => readOptionalUrl(section, name) ?? fallback;
  const settings: GlobalSettings = {
    http: readHttpConfig(section) ?? {},
    smtp: readSmtpSettings(section, "smtp_"),
    urls: {
      opsgenie_api_url: url("opsgenie_api_url", "https://api.opsgenie.com/"),
      pagerduty_url: url("pagerduty_url", "https://events.pagerduty.com/v2/enqueue"),
      slack_app_url: url("slack_app_url", "https://slack.com/api/chat.postMessage"),
      telegram_api_url: url("telegram_api_url", "https://api.telegram.org"),
      wechat_api_url: url("wechat_api_url", "https://qyapi.weixin.qq.com/cgi-bin/"),
    },
    secrets: {
      opsgenie_api_key: readSecret(section, "opsgenie_api_key"),
      slack_api_url: readSecretUrl(section, "slack_api_url"),
      slack_app_token: readSecret(section, "slack_app_token"),
      telegram_bot_token: readSecret(section, "telegram_bot_token"),
      wechat_api_secret: readSecret(section, "wechat_api_secret"),
    },
    wechatCorpId: section.string("wechat_api_corp_id"),
  };
  if (section.durationMs("resolve_timeout") !== undefined)
    section.note(
      "works",
      "resolve_timeout",
      "it ends posted alerts, and has no effect on alerts from rules, as in Alertmanager",
    );
  for (const name of section.names.filter((each) => unusedField.test(each)))
    section.skip("differs", name, "it has no effect, because mon does not have this integration");
  section.refuseUnread();
  return settings;
}

export function readSmtpSettings(
  section: ConfigSection,
  prefix: string,
  defaults?: SmtpSettings,
): SmtpSettings {
  const string = (name: string): string => section.string(prefix + name);
  const boolean = (name: string): boolean | undefined =>
    string(name) === "" ? undefined : section.boolean(prefix + name, false);
  const username = string("auth_username") || (defaults?.username ?? "");
  if (!["", username].includes(string("auth_identity")))
    section.note("differs", `${prefix}auth_identity`, "mon logs in with the user name only");
  const tls = readTlsConfig(section.section(`${prefix}tls_config`));
  return {
    smarthost: readSmarthost(section, `${prefix}smarthost`) ?? defaults?.smarthost,
    from: string("from") || (defaults?.from ?? ""),
    hello: string("hello") || (defaults?.hello ?? "localhost"),
    username,
    password: readSecret(section, `${prefix}auth_password`) ?? defaults?.password,
    cramSecret: readSecret(section, `${prefix}auth_secret`) ?? defaults?.cramSecret,
    requiresTls: boolean("require_tls") ?? defaults?.requiresTls ?? true,
    isImplicitTls: boolean("force_implicit_tls") ?? defaults?.isImplicitTls,
    tls: section.has(`${prefix}tls_config`) ? tls : (defaults?.tls ?? tls),
  };
}

/** Like Go, this accepts any host, and the name of a service as the port. */
function readSmarthost(section: ConfigSection, name: string): SmtpSettings["smarthost"] {
  const address = section.string(name);
  if (address === "") return undefined;
  const [, ipv6, host = ipv6, service = ""] = /^(?:\[(.+)\]|([^:]+)):([^:]+)$/.exec(address) ?? [];
  if (host === undefined)
    throw section.error(name, "expected a host and a port, such as mail.example.org:587");
  const port = servicePorts.get(service) ?? Number(service);
  if (!(port > 0 && port < 65_536))
    section.note("warning", name, "the port is invalid, so its messages will fail");
  return { host, port };
}

/** Reads `http_config`; undefined if it is missing. An integration's own replaces the global one as a whole. */
export function readHttpConfig(parent: ConfigSection): HttpClientConfig | undefined {
  const section = parent.section("http_config");
  const config = readHttpClientConfig(section);
  section.refuseUnread();
  return parent.has("http_config") ? config : undefined;
}

export function readOptionalUrl(section: ConfigSection, name: string): string | undefined {
  return section.string(name) === "" ? undefined : readUrl(section, name);
}

/** Reads a URL from the field `name` or `name_file`. */
export function readSecretUrl(section: ConfigSection, name: string): Secret | undefined {
  const text = section.string(name);
  // Alertmanager accepts these placeholders, and fails only the messages to them.
  if (text === "<secret>" || (/^https?:\/\/[\w<][^\s/]*(?:\/|$)/.test(text) && !URL.canParse(text)))
    section.note("warning", name, "the URL has no valid host, so its messages will fail");
  else readOptionalUrl(section, name);
  return readSecret(section, name);
}
