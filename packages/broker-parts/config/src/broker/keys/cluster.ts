import { key } from "../../key.ts";
import { isListenable } from "../../loopback.ts";
import type { Keys } from "../../schema.ts";
import { day, hour, MiB, minute } from "../../units.ts";
import { boolean, bytes, duration, integer, oneOf, text } from "../../value-type.ts";
import type { BrokerConfig } from "../config.ts";
import { areSeeds, path, port } from "../values.ts";

/** How a broker finds its cluster, and its share of the data. */
export const clusterKeys: Keys<BrokerConfig["cluster"]> = {
  bootstrap: key(boolean(), {
    default: false,
    flag: "--bootstrap",
    restart: true,
    description:
      "Forms a new cluster if none exists, from this broker alone or from those in `cluster.join`. A broker that is already a member ignores it.",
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
        "Peer addresses of all brokers, including this one. Without `cluster.bootstrap`, the list may also have DNS names with several addresses, `srv:_mon-peer._tcp.example.org` and `multicast`.",
    },
  ),
  peersFile: key(path, {
    optional: "only in `dataDir`",
    restart: true,
    description:
      "File for a second copy of the cluster's addresses, preferably on another disk. A broker with an empty `dataDir` contacts these addresses before it forms or joins a cluster.",
  }),
  listenAddress: key(text({ what: "an IP address or host name", lengthMax: 253, accepts: isListenable }), {
    default: "127.0.0.1",
    flag: "--peer-listen <address>",
    restart: true,
    description:
      "Address that the peer port listens on. Any address other than loopback needs `cluster.tls`.",
  }),
  listenPort: key(port, {
    default: 7_401,
    flag: "--peer-port <port>",
    restart: true,
    description: "The peer port, for other brokers. It is opened only in a cluster. 0 picks a free port.",
  }),
  advertisedHost: key(text({ what: "an IP address or host name", lengthMax: 253, accepts: isListenable }), {
    optional: "the address it listens on, or the machine's host name",
    restart: true,
    description: "Host name or address at which other brokers and clients reach this broker.",
  }),
  zone: key(text({ what: "a zone", lengthMax: 128 }), {
    optional: "its own",
    flag: "--zone <name>",
    restart: true,
    description:
      "Failure domain of this broker. Copies and voters are spread across zones. For copies it is read only when the broker joins; change it later with `monctl ring set`.",
  }),
  weightPercent: key(integer({ min: 1, max: 10_000 }), {
    default: 100,
    restart: true,
    description:
      "This broker's share of the data, relative to the default of 100. It is read when the broker joins; change it later with `monctl ring set`.",
  }),
  copies: key(integer({ min: 1, max: 5 }), {
    default: 2,
    restart: true,
    description:
      "Number of brokers that store each report. A majority of them must have it on disk before it is acknowledged. Not used with Redis. It is read when the cluster is formed; change it later with `monctl ring set`.",
  }),
  shardBucketMs: key(duration({ min: 1, max: 366 * day }), {
    default: hour,
    restart: true,
    description:
      "How long a host's reports go to the same owner: whole hours, or 1 ms with Redis. It is read when the cluster is formed. A host stays with its owners unless this key is set.",
  }),
  virtualNodes: key(integer({ min: 1, max: 640 }), {
    default: 150,
    restart: true,
    description:
      "Number of points on the ring for a broker of the default weight. More make the shares more even. It is read when the cluster is formed; change it later with `monctl ring set`.",
  }),
  hash: key(oneOf("crc32-fmix32", "crc32", "murmur3"), {
    default: "crc32-fmix32",
    restart: true,
    description:
      "Hash function of the ring. Plain `crc32` gives less even shares than the other two. It is read when the cluster is formed, and cannot be changed.",
  }),
  replaceAfterMs: key(duration({ min: 0, max: 7 * day }), {
    default: 10 * minute,
    restart: false,
    description:
      "How long a broker may be down before the others replace its copies. 0 means never. Not used with Redis. The leader's value applies.",
  }),
  votersMax: key(integer({ min: 1, max: 7 }), {
    default: 5,
    restart: false,
    description:
      "Maximum number of Raft voters: 1, 3, 5 or 7. The cluster survives the loss of fewer than half of them. More voters make changes slower. The leader's value applies.",
  }),
  copyBytesPerSecondMax: key(bytes({ min: 65_536, max: 1_024 * MiB }), {
    default: 16 * MiB,
    restart: false,
    description:
      "Maximum rate at which this broker copies data from others. A higher rate slows down reports and queries. Not used with Redis.",
  }),
  tls: {
    certFile: key(path, {
      optional: "no TLS between brokers",
      restart: true,
      description:
        "This broker's certificate for peer connections. It must name `URI:spiffe://mon/broker/<nodeId>` and the host that other brokers connect to.",
    }),
    keyFile: key(path, {
      optional: "no TLS between brokers",
      restart: true,
      description: "Private key of `cluster.tls.certFile`.",
    }),
    caFile: key(path, {
      optional: "no TLS between brokers",
      restart: true,
      description: "CA certificates for verifying other brokers.",
    }),
    caKeyFile: key(path, {
      optional: "signs nothing",
      restart: true,
      description:
        "Private key of the first certificate in `cluster.tls.caFile`. With it, this broker issues certificates to brokers that present a join token. Anyone who has it can act as any broker.",
    }),
  },
};
