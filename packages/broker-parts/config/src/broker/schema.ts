import { key } from "../key.ts";
import { defineSchema, type Schema } from "../schema.ts";
import { hour, minute, second } from "../units.ts";
import { boolean, duration, oneOf, text } from "../value-type.ts";
import type { BrokerConfig } from "./config.ts";
import { alertsKeys } from "./keys/alerts.ts";
import { clusterKeys } from "./keys/cluster.ts";
import { hostsKeys } from "./keys/hosts.ts";
import { haKeys, intakeKeys, otlpKeys } from "./keys/intake.ts";
import { limitsKeys, queryKeys } from "./keys/limits.ts";
import { accessKeys, listenKeys, tlsKeys } from "./keys/ports.ts";
import { scalingKeys } from "./keys/scaling.ts";
import { storeKeys } from "./keys/store.ts";
import { rules } from "./rules.ts";
import { path } from "./values.ts";

/**
 * Variables of the same prefix that are read elsewhere: by the broker's command line, `monctl`, the agent and the
 * repository's tools, any of which may share an environment with a broker.
 */
const othersVariable = /^MON_(CONFIG|BROKER|TIMEOUT|CA|CERT|KEY|TOKEN(_FILE)?|(AGENT|TOOLS)_[A-Z_]+)$/;

/**
 * Matches the variables that Kubernetes gives every pod for a service named `mon` or `mon-…`, such as `MON_PORT_7400_TCP_ADDR`.
 * They are not settings.
 */
const serviceLink = /_(SERVICE_(HOST|PORT(_[A-Z0-9_]+)?)|PORT(_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?)$/;

/** The schema of {@link BrokerConfig}. The larger groups of keys are in `keys/`. */
export const brokerSchema: Schema<BrokerConfig> = defineSchema<BrokerConfig>({
  environmentPrefix: "MON_",
  environmentIgnored: (name) => othersVariable.test(name) || serviceLink.test(name),
  rules,
  keys: {
    nodeId: key(
      text({
        what: "letters, digits, dots, dashes and underscores, the first a letter or digit,",
        lengthMax: 128,
        accepts: (id) => /^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(id),
      }),
      {
        supplied: "the machine's host name",
        flag: "--node-id <name>",
        restart: true,
        description: "Name of this broker in the cluster. It must be unique.",
      },
    ),
    dataDir: key(path, {
      default: "./data",
      flag: "--data-dir <path>",
      restart: true,
      description: "Directory for everything that this broker stores. Only one broker can use it at a time.",
    }),
    listen: listenKeys,
    insecure: key(boolean(), {
      default: false,
      flag: "--insecure",
      restart: true,
      description:
        "Allows listening beyond loopback without TLS. Until there are tokens, anyone who can reach the ports can read and write all data.",
    }),
    tls: tlsKeys,
    access: accessKeys,
    cluster: clusterKeys,
    store: storeKeys,
    intake: intakeKeys,
    otlp: otlpKeys,
    ha: haKeys,
    limits: limitsKeys,
    query: queryKeys,
    log: {
      level: key(oneOf("trace", "debug", "info", "warn", "error", "fatal", "silent"), {
        default: "info",
        flag: "--log-level <level>",
        restart: false,
        description: "Minimum severity of the messages that are logged.",
      }),
    },
    shutdown: {
      drainTimeoutMs: key(duration({ min: 0, max: 10 * minute }), {
        default: 10 * second,
        restart: false,
        description:
          "How long a stopping broker may take to store and acknowledge what it has received. If it is set, it also limits the whole stop, which may otherwise take 55 s.",
      }),
    },
    agents: {
      heartbeatIntervalMs: key(duration({ min: second, max: hour }), {
        default: 30 * second,
        restart: false,
        description: "How often agents are asked for a heartbeat.",
      }),
    },
    hosts: hostsKeys,
    scaling: scalingKeys,
    alerts: alertsKeys,
  },
});
