import * as z from "zod";
import { key } from "../key.ts";
import type { Keys, Rule } from "../schema.ts";
import { day, minute, second } from "../units.ts";
import { boolean, duration, list, text } from "../value-type.ts";
import type { BrokerConfig } from "./config.ts";
import { folder, path } from "./values.ts";

/** Which rules the broker evaluates, and whom it tells of alerts. */
export interface AlertsConfig {
  /** `*` in one stands for any characters. */
  readonly ruleFiles: readonly string[];
  readonly starterRules: boolean;
  readonly everyMs: number;
  /** Undefined: messages have no link. */
  readonly externalUrl: string | undefined;
  readonly log: boolean;
  readonly alertmanagers: readonly string[];
  /** These four hold for all but Alertmanagers, which group by themselves. */
  readonly groupBy: readonly string[];
  readonly groupWaitMs: number;
  readonly groupIntervalMs: number;
  readonly repeatIntervalMs: number;
  readonly webhook: {
    readonly url: string | undefined;
    readonly secret: string | undefined;
    readonly bodyFile: string | undefined;
  };
  /** `server`, `from` and `to`: all or none; `username` goes with `password`. */
  readonly email: {
    /** `smtp://host:port`, or `smtps://` for TLS from the beginning. */
    readonly server: string | undefined;
    readonly username: string | undefined;
    readonly password: string | undefined;
    readonly from: string | undefined;
    /** Addresses, separated by commas. */
    readonly to: string | undefined;
  };
}

export const alertsRules: readonly Rule<BrokerConfig>[] = [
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
];

const httpUrl = "an http or https URL without user and password";

function isPlainUrl(url: string, protocols: RegExp): boolean {
  const parsed = URL.parse(url);
  return parsed !== null && protocols.test(parsed.protocol) && `${parsed.username}${parsed.password}` === "";
}

const httpUrlText = text({
  what: `${httpUrl},`,
  lengthMax: 2_048,
  accepts: (url) => isPlainUrl(url, /^https?:$/),
});
const address = text({
  what: "an e-mail address",
  lengthMax: 320,
  accepts: (address) => /^\S+@[^\s,]+$|<\S+@\S+>$/.test(address),
});
const labelName = "the name of a label";

export const alertsKeys: Keys<AlertsConfig> = {
  ruleFiles: key(list(folder, { of: "paths", itemsMax: 1_000 }), {
    default: [],
    restart: false,
    description:
      "Rule files of Prometheus, read again when they change. `*` stands for any characters. Give all brokers of a cluster the same.",
  }),
  starterRules: key(boolean(), {
    default: true,
    restart: false,
    description: "Evaluates the rules that come with the broker, on hosts, on itself and on its cluster.",
  }),
  everyMs: key(duration({ min: second, max: day }), {
    default: 15 * second,
    restart: false,
    description: "How often rules are evaluated whose group has no `interval`.",
  }),
  externalUrl: key(httpUrlText, {
    optional: "messages have no link",
    restart: false,
    description: "Where people reach the page, for links in messages and `{{ externalURL }}`.",
  }),
  log: key(boolean(), {
    default: true,
    restart: false,
    description: "Writes alerts that begin and end to the log.",
  }),
  alertmanagers: key(
    list(
      z.string({ error: httpUrl }).refine((url) => isPlainUrl(url, /^https?:$/), { error: httpUrl }),
      { of: "URLs", itemsMax: 16 },
    ),
    {
      default: [],
      restart: false,
      description: "Alertmanagers, such as `http://127.0.0.1:9093`. Each gets all alerts.",
    },
  ),
  groupBy: key(
    list(z.string({ error: labelName }).regex(/^[a-zA-Z_]\w{0,127}$/, { error: labelName }), {
      of: "labels",
      itemsMax: 32,
    }),
    {
      default: ["alertname"],
      restart: false,
      description: "Alerts with the same values of these labels share a message, except to Alertmanagers.",
    },
  ),
  groupWaitMs: key(duration({ min: 0, max: day }), {
    default: 30 * second,
    restart: false,
    description: "How long a first message waits for further alerts.",
  }),
  groupIntervalMs: key(duration({ min: 0, max: day }), {
    default: 5 * minute,
    restart: false,
    description: "Shortest time between two messages about changes.",
  }),
  repeatIntervalMs: key(duration({ min: minute, max: 30 * day }), {
    default: 4 * 60 * minute,
    restart: false,
    description: "How often a message is repeated while its alerts fire.",
  }),
  webhook: {
    url: key(httpUrlText, {
      optional: "no webhook",
      restart: false,
      description: "Gets messages as POST requests, with the body that Alertmanager's webhooks have.",
    }),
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
      description: "A template for another body, for Slack, DingTalk, WeCom or Feishu.",
    }),
  },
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
        description: "The mail server that messages go to; `smtps` is TLS from the beginning.",
      },
    ),
    username: key(text({ what: "a user name", lengthMax: 256 }), {
      optional: "none",
      restart: false,
      description: "The user at the mail server.",
    }),
    password: key(text({ what: "a password", lengthMax: 1_024 }), {
      optional: "none",
      restart: false,
      secret: true,
      description: "The password of that user.",
    }),
    from: key(address, { optional: "no e-mail", restart: false, description: "The sender of the messages." }),
    to: key(text({ what: "e-mail addresses, separated by commas,", lengthMax: 4_096 }), {
      optional: "no e-mail",
      restart: false,
      description: "Who gets the messages.",
    }),
  },
};
