import { key } from "../../key.ts";
import type { Keys } from "../../schema.ts";
import { day, hour, minute, second } from "../../units.ts";
import { boolean, duration, integer, oneOf, text } from "../../value-type.ts";
import type { BrokerConfig } from "../config.ts";
import { isRedisUrl, path, redisAddresses, retention, withoutPassword } from "../values.ts";

/** The store in Redis. */
export const redisKeys: Keys<BrokerConfig["store"]["redis"]> = {
  url: key(
    text({
      what: "redis://host:port/database, or rediss:// for TLS, without user and password,",
      lengthMax: 1_024,
      accepts: isRedisUrl,
      shown: withoutPassword,
    }),
    {
      optional: "none",
      restart: true,
      description: "URL of a single Redis server. All `store.redis` keys need `store.kind: redis`.",
    },
  ),
  sentinels: key(redisAddresses("sentinels"), {
    optional: "none",
    restart: true,
    description: "Sentinels to ask for the primary; list several. Needs `store.redis.masterName`.",
  }),
  masterName: key(text({ what: "a name", lengthMax: 128 }), {
    optional: "none",
    restart: true,
    description: "The primary's name in the sentinels' configuration.",
  }),
  nodes: key(redisAddresses("nodes of a Redis Cluster"), {
    optional: "none",
    restart: true,
    description: "Seed nodes of a Redis Cluster; list several.",
  }),
  username: key(text({ what: "a user", lengthMax: 256 }), {
    optional: "the default user",
    restart: true,
    description: "ACL user on the servers.",
  }),
  password: key(text({ what: "a password", lengthMax: 1_024 }), {
    optional: "no password",
    restart: true,
    secret: true,
    description: "Password of `store.redis.username`, or of the server.",
  }),
  sentinelUsername: key(text({ what: "a user", lengthMax: 256 }), {
    optional: "the default user",
    restart: true,
    description: "ACL user on the sentinels.",
  }),
  sentinelPassword: key(text({ what: "a password", lengthMax: 1_024 }), {
    optional: "no password",
    restart: true,
    secret: true,
    description: "Password for the sentinels.",
  }),
  tls: {
    enabled: key(boolean(), {
      default: false,
      restart: true,
      description:
        "Uses TLS for connections to servers and sentinels. A `rediss://` URL or any file in `store.redis.tls` also turns it on.",
    }),
    caFile: key(path, {
      optional: "those of Node.js",
      restart: true,
      description: "CA certificates for verifying the servers.",
    }),
    certFile: key(path, {
      optional: "no certificate",
      restart: true,
      description: "The broker's certificate for Redis; needs `store.redis.tls.keyFile`.",
    }),
    keyFile: key(path, {
      optional: "no certificate",
      restart: true,
      description: "Private key of `store.redis.tls.certFile`.",
    }),
    servername: key(text({ what: "a host name", lengthMax: 253 }), {
      optional: "the host of the connection",
      restart: true,
      description: "Name that the servers' certificates must have.",
    }),
  },
  prefix: key(
    text({
      what: "printable characters without braces and spaces",
      lengthMax: 64,
      accepts: (prefix) => /^[!-z|~]+$/.test(prefix),
    }),
    {
      default: "monitor",
      restart: true,
      description: "Prefix of all keys. Different prefixes give separate stores on the same servers.",
    },
  ),
  layout: key(oneOf("packed", "plain"), {
    default: "packed",
    restart: true,
    description:
      "The layout `packed` is compact and fast; `plain` is JSON that other programs can read. `monctl migrate` moves data from one to the other.",
  }),
  hashTags: key(boolean(), {
    default: true,
    restart: true,
    description:
      "Puts the host id of each key in braces. `false` gives keys such as `monitor:hosts:web-1`, and needs a new store with the plain layout.",
  }),
  connectionsPerNode: key(integer({ min: 1, max: 64 }), {
    default: 1,
    restart: true,
    description:
      "Number of write connections to each server. As many are opened for reads. The plain layout always has one of each.",
  }),
  commandTimeoutMs: key(duration({ min: 2 * second, max: 10 * minute }), {
    default: 5 * second,
    restart: true,
    description:
      "How long a server may take to respond before the connection is closed. Raise it for a server that takes seconds to fork.",
  }),
  copies: key(integer({ min: 1, max: 64 }), {
    optional: "the primary and its replicas that are in sync",
    restart: true,
    description:
      "Number of servers, including the primary, that must have a report before it is acknowledged (WAIT). While fewer respond, reports are refused.",
  }),
  acceptsLoss: key(boolean(), {
    default: false,
    restart: true,
    description:
      "Writes to servers that can lose acknowledged samples, because they evict keys or keep the only copy in memory.",
  }),
  replicaLagMs: key(duration({ min: 0, max: 10 * minute }), {
    default: 0,
    restart: false,
    description:
      "Lets PromQL range queries read replicas that lag by no more than this. 0 turns it off. Rules and instant queries always read primaries.",
  }),
  hostRetentionMs: key(retention, {
    optional: "the value so far, or 30d for a new store",
    restart: false,
    description: "How long a host stays listed after its newest sample.",
  }),
  queueRetentionMs: key(duration({ min: hour, max: 7 * day }), {
    default: hour,
    restart: false,
    description: "How long `queued` reports are kept while no broker stores them.",
  }),
  cleanIntervalMs: key(duration({ min: minute, max: 7 * day }), {
    default: 10 * minute,
    restart: false,
    description: "How often one broker removes the data that Redis has not expired by itself.",
  }),
};
