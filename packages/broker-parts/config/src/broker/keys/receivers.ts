import { type Key, key } from "../../key.ts";
import type { Keys, Rule } from "../../schema.ts";
import { boolean, oneOf, text } from "../../value-type.ts";
import type { BrokerConfig, EmailTlsConfig, ReceiversConfig, SignedBotConfig } from "../config.ts";
import { isPlainUrl, path, serverOfWebhook } from "../values.ts";
import { httpCredentialsKeys, httpCredentialsRules } from "./http-credentials.ts";

export const receiversRules: readonly Rule<BrokerConfig>[] = [
  ...httpCredentialsRules,
  {
    paths: ["alerts.email.server", "alerts.email.from", "alerts.email.to"],
    check({ alerts: { email } }) {
      const given = [email.server, email.from, email.to].filter((value) => value !== undefined).length;
      return given === 0 || given === 3 ? undefined : "all of alerts.email.server, from and to, or none";
    },
  },
  {
    paths: ["alerts.email.username", "alerts.email.password"],
    check: ({ alerts: { email } }) =>
      (email.username === undefined) === (email.password === undefined)
        ? undefined
        : "alerts.email.username and alerts.email.password together",
  },
  {
    paths: ["alerts.email.tls.certFile", "alerts.email.tls.keyFile"],
    check: ({ alerts: { email } }) =>
      (email.tls?.certFile === undefined) === (email.tls?.keyFile === undefined)
        ? undefined
        : "alerts.email.tls.certFile and alerts.email.tls.keyFile together",
  },
  {
    paths: [
      "alerts.email.tls.startTls",
      "alerts.email.server",
      "alerts.email.password",
      "alerts.email.allowCleartextPassword",
    ],
    isMessage: true,
    check({ alerts: { email } }) {
      const isCleartext = email.tls?.startTls === "off" && /^smtp:/i.test(email.server ?? "");
      if (!isCleartext || email.password === undefined || email.allowCleartextPassword) return undefined;
      return '"off" would send the password unencrypted: use "auto", or set alerts.email.allowCleartextPassword';
    },
  },
];

const address = text({
  what: "an e-mail address",
  lengthMax: 320,
  accepts: (address) => /^\S+@[^\s,]+$|<\S+@\S+>$/.test(address),
});

function webhookUrl(optional: string, description: string): Key<string | undefined> {
  const type = text({
    what: "an http or https URL",
    lengthMax: 2_048,
    // The whole URL is a secret, so it may contain a user and password.
    accepts: (url) => /^https?:$/.test(URL.parse(url)?.protocol ?? ""),
    shown: serverOfWebhook,
  });
  return key(type, { optional, restart: false, secret: true, description });
}

function signedBotKeys(service: string): Keys<SignedBotConfig> {
  return {
    url: webhookUrl(`no ${service} messages`, `The webhook URL of a custom bot in a ${service} group.`),
    secret: key(text({ what: "a secret", lengthMax: 1_024 }), {
      optional: "requests are not signed",
      restart: false,
      secret: true,
      description: "The signing secret from the bot's security settings.",
    }),
    keyword: key(text({ what: "a keyword", lengthMax: 64 }), {
      optional: "none",
      restart: false,
      description: "Starts every message, for a bot whose security settings require a keyword.",
    }),
  };
}

const emailTlsKeys: Keys<EmailTlsConfig> = {
  startTls: key(oneOf("auto", "required", "off"), {
    default: "auto",
    restart: false,
    description:
      "Whether `smtp://` connections use STARTTLS. `auto` uses it if the server offers it, and requires it if there is a password.",
  }),
  caFile: key(path, {
    optional: "the authorities of the system and of Node.js",
    restart: false,
    description:
      "PEM file with the authority that signed the mail server's certificate, or with a self-signed certificate.",
  }),
  serverName: key(text({ what: "a host name", lengthMax: 253 }), {
    optional: "the host of `alerts.email.server`",
    restart: false,
    description: "The name that the mail server's certificate must have.",
  }),
  insecureSkipVerify: key(boolean(), {
    default: false,
    restart: false,
    description:
      "Accepts any certificate. Anyone who can intercept the connection can then read the password.",
  }),
  certFile: key(path, {
    optional: "no client certificate",
    restart: false,
    description: "PEM file with a client certificate for the mail server.",
  }),
  keyFile: key(path, {
    optional: "no client certificate",
    restart: false,
    description: "PEM file with the private key of that certificate.",
  }),
};

export const receiversKeys: Keys<ReceiversConfig> = {
  webhook: {
    url: webhookUrl(
      "no webhook",
      "URL that receives messages as POST requests, in the format of Alertmanager's webhooks.",
    ),
    secret: key(
      text({
        what: "a secret of 16 characters at least,",
        lengthMax: 1_024,
        accepts: (secret) => secret.length >= 16,
      }),
      {
        optional: "requests are not signed",
        restart: false,
        secret: true,
        description:
          "Signs the requests: `x-mon-signature` is the HMAC-SHA256 of `x-mon-timestamp`, a full stop and the body.",
      },
    ),
    bodyFile: key(path, {
      optional: "Alertmanager's body",
      restart: false,
      description: "Template for a custom request body, with the fields of Alertmanager's templates.",
    }),
    ...httpCredentialsKeys("the webhook"),
  },
  dingtalk: signedBotKeys("DingTalk"),
  wecom: { url: webhookUrl("no WeCom messages", "The webhook URL of a bot in a WeCom group.") },
  feishu: signedBotKeys("Feishu"),
  slack: { url: webhookUrl("no Slack messages", "The URL of an incoming webhook of Slack.") },
  email: {
    server: key(
      text({
        what: "smtp://host:port or smtps://host:port, without user and password,",
        lengthMax: 1_024,
        accepts: (url) => isPlainUrl(url, /^smtps?:$/),
      }),
      {
        optional: "no e-mail",
        restart: false,
        description: "Mail server for notifications. `smtps` uses implicit TLS.",
      },
    ),
    username: key(text({ what: "a user name", lengthMax: 256 }), {
      optional: "none",
      restart: false,
      description: "User name for the mail server.",
    }),
    password: key(text({ what: "a password", lengthMax: 1_024 }), {
      optional: "none",
      restart: false,
      secret: true,
      description: "Password for the mail server.",
    }),
    from: key(address, { optional: "no e-mail", restart: false, description: "The sender of the messages." }),
    to: key(text({ what: "e-mail addresses, separated by commas,", lengthMax: 4_096 }), {
      optional: "no e-mail",
      restart: false,
      description: "The recipients of the messages.",
    }),
    allowCleartextPassword: key(boolean(), {
      default: false,
      restart: false,
      description: "Allows the password to be sent over a connection without TLS.",
    }),
    tls: emailTlsKeys,
  },
};
