import { isLoopback } from "../loopback.ts";
import type { Rule } from "../schema.ts";
import { hour, minute } from "../units.ts";
import type { BrokerConfig } from "./config.ts";
import { receiversRules } from "./keys/receivers.ts";
import { scalingRules } from "./keys/scaling.ts";
import { areAddresses, hasMulticast } from "./values.ts";

const listenPorts = ["grpcPort", "httpPort", "otlpGrpcPort", "otlpHttpPort"] as const;
const requiredS3Keys = ["endpoint", "accessKeyId", "secretAccessKey"] as const;

/** Constraints that involve several keys. */
export const rules: readonly Rule<BrokerConfig>[] = [
  {
    paths: ["tls.certFile", "tls.keyFile"],
    isMessage: true,
    check({ tls }) {
      if ((tls.certFile === undefined) === (tls.keyFile === undefined)) return undefined;
      return `needs ${tls.certFile === undefined ? "tls.certFile" : "tls.keyFile"} as well`;
    },
  },
  {
    paths: ["listen.address", "tls.certFile", "tls.keyFile", "insecure"],
    check({ listen, tls, insecure }) {
      if (isLoopback(listen.address) || tls.certFile !== undefined || insecure) return undefined;
      return "a loopback address, or tls.certFile and tls.keyFile, or insecure: true to be open to the network";
    },
  },
  {
    paths: ["tls.clientCaFile", "tls.certFile"],
    isMessage: true,
    check({ tls }) {
      if (tls.clientCaFile === undefined || tls.certFile !== undefined) return undefined;
      return "needs tls.certFile and tls.keyFile, since callers only show certificates over TLS";
    },
  },
  {
    paths: ["listen.address", "tls.certFile", "tls.clientCaFile", "access.adminToken", "cluster.join"],
    isMessage: true,
    check({ listen, tls, access, cluster }) {
      // Without TLS, the broker is either on loopback or deliberately insecure.
      if (isLoopback(listen.address) || tls.certFile === undefined) return undefined;
      const ways = [tls.clientCaFile, access.adminToken, cluster.join];
      if (ways.some((way) => way !== undefined)) return undefined;
      return "no caller could identify itself: set access.adminTokenFile, tls.clientCaFile or cluster.join";
    },
  },
  {
    paths: ["ha.replicaLabel", "ha.groupLabels"],
    isMessage: true,
    check({ ha }) {
      if (ha.replicaLabel === undefined || !ha.groupLabels.includes(ha.replicaLabel)) return undefined;
      return `each replica would form its own group: remove ${ha.replicaLabel} from ha.groupLabels`;
    },
  },
  ...listenPorts.flatMap((later, i) =>
    listenPorts.slice(0, i).map(
      (earlier): Rule<BrokerConfig> => ({
        paths: [`listen.${later}`, `listen.${earlier}`],
        isMessage: true,
        check({ listen }) {
          if (listen[earlier] !== listen[later] || !listen[earlier]) return undefined;
          return `listen.${earlier} and listen.${later} are the same: choose another port`;
        },
      }),
    ),
  ),
  {
    paths: ["cluster.join", "cluster.bootstrap"],
    isMessage: true,
    check({ cluster }) {
      if (!cluster.bootstrap || cluster.join === undefined || areAddresses(cluster.join)) return undefined;
      return "with cluster.bootstrap name each broker as host:port: services and beacons may leave some out";
    },
  },
  {
    paths: ["cluster.join", "hosts.multicast.secret"],
    isMessage: true,
    check({ cluster, hosts }) {
      if (!hasMulticast(cluster.join ?? "") || hosts.multicast.secret !== undefined) return undefined;
      return "multicast needs hosts.multicast.secretFile, the same for all brokers";
    },
  },
  {
    paths: ["cluster.tls.certFile", "cluster.tls.keyFile", "cluster.tls.caFile"],
    isMessage: true,
    check({ cluster: { tls } }) {
      const given = [tls.certFile, tls.keyFile, tls.caFile].filter((file) => file !== undefined).length;
      if (given === 0 || given === 3) return undefined;
      return "set cluster.tls.certFile, cluster.tls.keyFile and cluster.tls.caFile together";
    },
  },
  {
    paths: ["cluster.tls.caKeyFile", "cluster.tls.caFile"],
    isMessage: true,
    check({ cluster: { tls } }) {
      if (tls.caKeyFile === undefined || tls.caFile !== undefined) return undefined;
      return "needs cluster.tls.caFile, which has the certificate of this key";
    },
  },
  {
    paths: ["cluster.listenAddress", "cluster.tls.certFile"],
    check({ cluster: { listenAddress, tls } }) {
      if (isLoopback(listenAddress) || tls.certFile !== undefined) return undefined;
      return "a loopback address, or cluster.tls, since brokers identify themselves by certificates beyond this machine";
    },
  },
  {
    paths: ["store.kind", "store.redis.url", "store.redis.sentinels", "store.redis.nodes"],
    isMessage: true,
    check({ store: { kind, redis } }) {
      const given = [redis.url, redis.sentinels, redis.nodes].filter((one) => one !== undefined).length;
      if (given === (kind === "redis" ? 1 : 0)) return undefined;
      if (kind !== "redis") return "a Redis is configured, and not used: set store.kind to redis";
      return "set exactly one of store.redis.url, store.redis.sentinels and store.redis.nodes";
    },
  },
  {
    paths: ["store.redis.sentinels", "store.redis.masterName"],
    isMessage: true,
    check({ store: { redis } }) {
      if ((redis.sentinels === undefined) === (redis.masterName === undefined)) return undefined;
      return "set store.redis.sentinels and store.redis.masterName together";
    },
  },
  {
    paths: ["store.redis.tls.certFile", "store.redis.tls.keyFile"],
    isMessage: true,
    check({ store: { redis } }) {
      if ((redis.tls.certFile === undefined) === (redis.tls.keyFile === undefined)) return undefined;
      return "set store.redis.tls.certFile and store.redis.tls.keyFile together";
    },
  },
  {
    paths: ["cluster.shardBucketMs", "store.kind"],
    check({ cluster: { shardBucketMs }, store: { kind } }) {
      if (shardBucketMs % hour === 0) return undefined;
      if (shardBucketMs === 1 && kind === "redis") return undefined;
      return "whole hours; 1 ms is for brokers that share a store";
    },
  },
  {
    paths: ["cluster.votersMax"],
    check: ({ cluster }) => (cluster.votersMax % 2 === 1 ? undefined : "1, 3, 5 or 7"),
  },
  {
    paths: ["store.backup.everyMs"],
    check: ({ store: { backup } }) =>
      backup.everyMs === 0 || backup.everyMs >= minute ? undefined : "0, or at least a minute",
  },
  {
    paths: ["store.backup.directory"],
    check({
      store: {
        backup: { directory = "" },
      },
    }) {
      const isUrl = /^\w+:\/\/|^s3:/i.test(directory);
      return !isUrl || /^s3:\/\/\w[\w.-]*(\/|$)/.test(directory)
        ? undefined
        : "a path, or s3://<bucket>/<prefix>";
    },
  },
  {
    paths: ["store.backup.directory", ...requiredS3Keys.map((name) => `store.backup.s3.${name}`)],
    isMessage: true,
    check({ store: { backup } }) {
      if (!backup.directory?.startsWith("s3://")) {
        if (backup.s3.endpoint === undefined) return undefined;
        return "an S3 endpoint is configured, and not used: set store.backup.directory to s3://<bucket>/<prefix>";
      }
      const missing = requiredS3Keys.filter((name) => backup.s3[name] === undefined);
      return missing.length === 0
        ? undefined
        : `needs ${missing.map((name) => `store.backup.s3.${name}`).join(", ")}`;
    },
  },
  {
    paths: ["store.kind", "store.retentionRules"],
    isMessage: true,
    check({ store }) {
      if (store.kind !== "memory" || !store.retentionRules?.length) return undefined;
      return "store.retentionRules need store.kind redis or level: the memory store keeps all series equally long";
    },
  },
  {
    paths: ["store.redis.hashTags", "store.redis.layout"],
    isMessage: true,
    check({ store: { kind, redis } }) {
      if (kind !== "redis" || redis.hashTags || redis.layout === "plain") return undefined;
      return "store.redis.hashTags false needs store.redis.layout plain: the packed layout keeps the keys of a host in one slot";
    },
  },
  {
    paths: ["store.retentionRules", "store.redis.layout"],
    isMessage: true,
    check({ store }) {
      const isPlain = store.kind === "redis" && store.redis.layout === "plain";
      if (!isPlain || (store.retentionRules ?? []).every(({ match }) => match === undefined))
        return undefined;
      return "store.retentionRules with match need store.redis.layout packed: the plain layout supports only rules with hosts";
    },
  },
  {
    paths: ["limits.connectionBytesInFlightMax", "limits.messageBytesMax"],
    isMessage: true,
    check({ limits }) {
      if (limits.connectionBytesInFlightMax >= limits.messageBytesMax) return undefined;
      return "limits.connectionBytesInFlightMax is below limits.messageBytesMax, so the largest messages would never pass";
    },
  },
  {
    paths: ["intake.bytesInFlightMax", "limits.messageBytesMax"],
    isMessage: true,
    check({ intake, limits }) {
      if (intake.bytesInFlightMax === 0 || intake.bytesInFlightMax >= limits.messageBytesMax)
        return undefined;
      return "intake.bytesInFlightMax is below limits.messageBytesMax, so the largest messages would never pass";
    },
  },
  ...scalingRules,
  ...receiversRules,
];
