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
      description: "A single server. This and all below need `store.kind: redis`.",
    },
  ),
  sentinels: key(redisAddresses("sentinels"), {
    optional: "none",
    restart: true,
    description: "Sentinels that know the primary, best several. Needs `store.redis.masterName`.",
  }),
  masterName: key(text({ what: "a name", lengthMax: 128 }), {
    optional: "none",
    restart: true,
    description: "The primary's name in the sentinels' configuration.",
  }),
  nodes: key(redisAddresses("nodes of a Redis Cluster"), {
    optional: "none",
    restart: true,
    description: "Some nodes of a Redis Cluster, best several.",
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
    description: "Password of that user, or of the server.",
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
        "Encrypts connections to servers and sentinels. A `rediss://` URL or a file below does so too.",
    }),
    caFile: key(path, {
      optional: "those of Node.js",
      restart: true,
      description: "Authorities that sign the servers' certificates.",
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
      description: "Prefix of all keys. Another prefix is another store on the same servers.",
    },
  ),
  layout: key(oneOf("packed", "plain"), {
    default: "packed",
    restart: true,
    description:
      "The layout `packed` is compact and fast; `plain` is JSON that other programs can read. `monctl migrate` moves data from one to the other.",
  }),
  bucketMs: key(duration({ min: 1, max: hour }), {
    default: hour,
    restart: true,
    description:
      "Reports of a host in this time share a key; must divide an hour. 1 ms makes a key for each instant, which takes more memory and CPU. Packed layout only.",
  }),
  connectionsPerNode: key(integer({ min: 1, max: 64 }), {
    default: 1,
    restart: true,
    description:
      "Connections to each server for writes, and as many for reads. The plain layout always has one of each.",
  }),
  commandTimeoutMs: key(duration({ min: 2 * second, max: 10 * minute }), {
    default: 5 * second,
    restart: true,
    description:
      "How long a server may take to answer before the connection is closed. Set more for a server that takes seconds to fork.",
  }),
  copies: key(integer({ min: 1, max: 64 }), {
    default: 1,
    restart: true,
    description:
      "Servers, the primary included, that must have a report before it is acknowledged (WAIT). While fewer answer, reports are refused.",
  }),
  hostRetentionMs: key(retention, {
    default: 30 * day,
    restart: false,
    description: "How long a host stays known after its newest data.",
  }),
  queueRetentionMs: key(duration({ min: hour, max: 7 * day }), {
    default: hour,
    restart: false,
    description: "How long `queued` reports are kept while no broker stores them.",
  }),
  cleanIntervalMs: key(duration({ min: minute, max: 7 * day }), {
    default: 10 * minute,
    restart: false,
    description: "How often one broker removes what Redis has not expired by itself.",
  }),
};
