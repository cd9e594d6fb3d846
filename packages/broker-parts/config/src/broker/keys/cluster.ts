import { key } from "../../key.ts";
import { isListenable } from "../../loopback.ts";
import type { Keys } from "../../schema.ts";
import { day, hour, MiB, minute } from "../../units.ts";
import { boolean, bytes, duration, integer, text } from "../../value-type.ts";
import type { BrokerConfig } from "../config.ts";
import { areSeeds, path, port } from "../values.ts";

/** How a broker finds its cluster, and its share of the data. */
export const clusterKeys: Keys<BrokerConfig["cluster"]> = {
  bootstrap: key(boolean(), {
    default: false,
    flag: "--bootstrap",
    restart: true,
    description:
      "Forms a cluster where there is none: of this broker, or of those in `cluster.join`. Members ignore it.",
  }),
  join: key(
    text({
      what: "peer ports as host:port, services as srv:name, or multicast, separated by commas,",
      lengthMax: 4_096,
      accepts: areSeeds,
    }),
    {
      optional: "joins no cluster",
      flag: "--join <peers>",
      restart: true,
      description:
        "Peer ports of all brokers, this one included. Without `cluster.bootstrap` also names with several addresses, `srv:_mon-peer._tcp.example.org` and `multicast`.",
    },
  ),
  peersFile: key(path, {
    optional: "only in `dataDir`",
    restart: true,
    description:
      "Second copy of the cluster's addresses, best on another disk. With an empty `dataDir` the broker asks there before it forms or joins a cluster.",
  }),
  listenAddress: key(text({ what: "an IP address or host name", lengthMax: 253, accepts: isListenable }), {
    default: "127.0.0.1",
    flag: "--peer-listen <address>",
    restart: true,
    description: "Address of the port for other brokers. Beyond loopback it needs `cluster.tls`.",
  }),
  listenPort: key(port, {
    default: 7_401,
    flag: "--peer-port <port>",
    restart: true,
    description: "Port for other brokers, opened only in a cluster; 0: any free one.",
  }),
  advertisedHost: key(text({ what: "an IP address or host name", lengthMax: 253, accepts: isListenable }), {
    optional: "the address it listens on, or the machine's host name",
    restart: true,
    description: "Where other brokers and clients reach this one.",
  }),
  zone: key(text({ what: "a zone", lengthMax: 128 }), {
    optional: "its own",
    flag: "--zone <name>",
    restart: true,
    description:
      "Brokers of one zone may fail together, so copies and votes are spread over zones. Copies follow it only when the broker joins; later use `monctl config set`.",
  }),
  weightPercent: key(integer({ min: 1, max: 10_000 }), {
    default: 100,
    restart: true,
    description:
      "This broker's share of the data, against 100 of others. Read when the broker joins; later use `monctl config set`.",
  }),
  copies: key(integer({ min: 1, max: 5 }), {
    default: 2,
    restart: true,
    description:
      "Brokers that store each report; a majority has it on disk before it is acknowledged. Not for Redis. Read when the cluster is formed; later use `monctl config set`.",
  }),
  shardBucketMs: key(duration({ min: 1, max: 366 * day }), {
    default: hour,
    restart: true,
    description:
      "How long a host's reports stay with one broker: whole hours, or 1 ms with Redis. Read when the cluster is formed.",
  }),
  replaceAfterMs: key(duration({ min: 0, max: 7 * day }), {
    default: 10 * minute,
    restart: false,
    description:
      "When a broker has been down for so long, others copy its data. 0: never. Not for Redis; the leader's value counts.",
  }),
  votersMax: key(integer({ min: 1, max: 7 }), {
    default: 5,
    restart: false,
    description:
      "Most brokers that vote: 1, 3, 5 or 7. The cluster survives the loss of fewer than half. More make changes slower. The leader's value counts.",
  }),
  copyBytesPerSecondMax: key(bytes({ min: 65_536, max: 1_024 * MiB }), {
    default: 16 * MiB,
    restart: false,
    description:
      "Most bytes a second that this broker copies from others. More is faster, and slows reports and queries down. Not for Redis.",
  }),
  tls: {
    certFile: key(path, {
      optional: "no TLS between brokers",
      restart: true,
      description:
        "This broker's certificate for other brokers. It names `URI:spiffe://mon/broker/<nodeId>` and the host that others connect to.",
    }),
    keyFile: key(path, {
      optional: "no TLS between brokers",
      restart: true,
      description: "Private key of `cluster.tls.certFile`.",
    }),
    caFile: key(path, {
      optional: "no TLS between brokers",
      restart: true,
      description: "Authorities that sign brokers' certificates.",
    }),
    caKeyFile: key(path, {
      optional: "signs nothing",
      restart: true,
      description:
        "Private key of the first certificate in `cluster.tls.caFile`. With it this broker signs for brokers that show a join token. Anyone who has it can act as any broker.",
    }),
  },
};
