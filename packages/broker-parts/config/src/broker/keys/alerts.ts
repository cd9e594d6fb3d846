import * as z from "zod";
import { key } from "../../key.ts";
import type { Keys } from "../../schema.ts";
import { day, minute, second } from "../../units.ts";
import { boolean, duration, list, text } from "../../value-type.ts";
import type { AlertsConfig } from "../config.ts";
import { folder, httpUrl, isPlainUrl } from "../values.ts";
import { receiversKeys } from "./receivers.ts";

const httpUrlText = text({
  what: `${httpUrl},`,
  lengthMax: 2_048,
  accepts: (url) => isPlainUrl(url, /^https?:$/),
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
      z
        .string({ error: httpUrl })
        .refine((url) => isPlainUrl(url, /^https?:$/), { error: httpUrl })
        // Requests never carry the query. It is dropped here, so that a token in it is neither stored nor shown.
        .overwrite((url) => url.replace(/[?#].*/s, "")),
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
  ...receiversKeys,
};
