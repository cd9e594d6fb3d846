import type { HostCheckRule } from "./host-check.ts";

/** A range that the values of some metrics must be in. At least one of `min` and `max` is set, and min ≤ max. */
export interface RangeRule {
  /** A metric name in which `*` stands for any characters and `?` for one. */
  readonly metric: string;
  /** Inclusive; undefined: no lower bound. */
  readonly min?: number | undefined;
  /** Inclusive; undefined: no upper bound. */
  readonly max?: number | undefined;
  /** `drop` rejects the sample, and the rejection names it. `mark` stores it with the outlier flag. */
  readonly action: "drop" | "mark";
}

/** Assigns a unit to metrics with OpenTelemetry names. */
export interface UnitRule {
  /** An OpenTelemetry metric name, in which `*` stands for any characters and `?` for one. */
  readonly metric: string;
  /** In UCUM's notation; empty for none. */
  readonly unit: string;
}

/** The values between which some exponential histograms have buckets; 0 < min < max. */
export interface HistogramRangeRule {
  /** The name of a metric as it is sent, in which `*` stands for any characters and `?` for one. */
  readonly metric: string;
  readonly min: number;
  readonly max: number;
}

/** How long the data of some hosts or series is kept. */
export interface RetentionRule {
  /** A host id in which `*` stands for any characters and `?` for one. It is `*` in a rule that was given only `match`. */
  readonly hosts: string;
  /** A PromQL selector, which limits the rule to some series of those hosts. */
  readonly match?: string | undefined;
  readonly retentionMs: number;
  /** How long these hosts stay listed after their newest sample. Defaults to `store.redis.hostRetentionMs`. */
  readonly hostRetentionMs?: number | undefined;
}

/**
 * The broker's configuration. {@link brokerSchema} has the defaults, ranges and descriptions, and
 * `docs/configuration.md` shows them as a table.
 */
export interface BrokerConfig {
  readonly nodeId: string;
  readonly dataDir: string;
  readonly listen: {
    readonly address: string;
    /** 0: any free port. */
    readonly grpcPort: number;
    /** 0: any free port. */
    readonly httpPort: number;
    /** Undefined disables the port, and 0 picks a free one. */
    readonly otlpGrpcPort: number | undefined;
    readonly otlpHttpPort: number | undefined;
    /** A leading `*.` matches any one label of a host name. */
    readonly hostNames: readonly string[];
  };
  readonly insecure: boolean;
  /** `certFile` and `keyFile` must be set together. */
  readonly tls: {
    readonly certFile: string | undefined;
    readonly keyFile: string | undefined;
    readonly clientCaFile: string | undefined;
  };
  readonly access: {
    readonly adminToken: string | undefined;
    /** 0 for unlimited. */
    readonly tokenLifetimeMs: number;
    readonly joinTokenLifetimeMs: number;
  };
  /** A broker is standalone if it has neither `bootstrap` nor `join`, and its `dataDir` was never in a cluster. */
  readonly cluster: {
    readonly bootstrap: boolean;
    /** Peer ports, `host:port`, or names of services, `srv:name`, separated by commas. */
    readonly join: string | undefined;
    /** A second copy of the peers' addresses, which survives the loss of `dataDir`. */
    readonly peersFile: string | undefined;
    readonly listenAddress: string;
    /** 0: any free port. */
    readonly listenPort: number;
    readonly advertisedHost: string | undefined;
    readonly zone: string | undefined;
    readonly weightPercent: number;
    /** This key and the next three apply to the whole cluster, and are read only from the broker that forms it. */
    readonly copies: number;
    /** 1 or a multiple of an hour. */
    readonly shardBucketMs: number;
    readonly virtualNodes: number;
    readonly hash: "crc32-fmix32" | "crc32" | "murmur3";
    readonly copyBytesPerSecondMax: number;
    /** 0: never. */
    readonly replaceAfterMs: number;
    /** 1, 3, 5 or 7. */
    readonly votersMax: number;
    /** `certFile`, `keyFile` and `caFile` must be set together, and `caKeyFile` requires them. */
    readonly tls: {
      readonly certFile: string | undefined;
      readonly keyFile: string | undefined;
      readonly caFile: string | undefined;
      readonly caKeyFile: string | undefined;
    };
  };
  readonly store: {
    readonly kind: "level" | "memory" | "redis";
    readonly retentionMs: number | undefined;
    /** The first rule that matches a series applies, and `retentionMs` applies to all others. */
    readonly retentionRules: readonly RetentionRule[] | undefined;
    /** How long the previous retention stays in force after it was shortened; 0 for no grace period. */
    readonly retentionGraceMs: number;
    readonly backup: {
      /** 0 disables scheduled backups. */
      readonly everyMs: number;
      readonly keep: number;
      readonly incremental: boolean;
      /** A path or `s3://bucket/prefix`. Undefined: `backups` in `dataDir`. */
      readonly directory: string | undefined;
      /** How to reach the bucket of `directory`. */
      readonly s3: {
        readonly endpoint: string | undefined;
        readonly region: string;
        readonly accessKeyId: string | undefined;
        readonly secretAccessKey: string | undefined;
      };
    };
    readonly level: {
      readonly generationBytes: number;
      readonly generationAgeMs: number;
      readonly writeBufferBytes: number;
      readonly cacheBytes: number;
      readonly openCheckBytes: number;
      readonly compression: boolean;
    };
    /** If `kind` is `redis`, exactly one of `url`, `sentinels` and `nodes` is set. `sentinels` requires `masterName`. */
    readonly redis: {
      /** Without user and password. */
      readonly url: string | undefined;
      /** `host:port`, separated by commas. */
      readonly sentinels: string | undefined;
      readonly masterName: string | undefined;
      /** `host:port`, separated by commas. */
      readonly nodes: string | undefined;
      readonly username: string | undefined;
      readonly password: string | undefined;
      readonly sentinelUsername: string | undefined;
      readonly sentinelPassword: string | undefined;
      readonly tls: {
        readonly enabled: boolean;
        readonly caFile: string | undefined;
        /** `certFile` and `keyFile` must be set together. */
        readonly certFile: string | undefined;
        readonly keyFile: string | undefined;
        readonly servername: string | undefined;
      };
      readonly prefix: string;
      readonly layout: "packed" | "plain";
      readonly hashTags: boolean;
      readonly connectionsPerNode: number;
      readonly commandTimeoutMs: number;
      readonly copies: number | undefined;
      readonly acceptsLoss: boolean;
      readonly replicaLagMs: number;
      readonly hostRetentionMs: number | undefined;
      readonly queueRetentionMs: number;
      readonly cleanIntervalMs: number;
    };
  };
  readonly intake: {
    readonly batchReportsMax: number;
    readonly batchBytesMax: number;
    readonly flushesInFlightMax: number;
    readonly lingerMs: number;
    readonly flushTimeoutMs: number;
    /** 0: a quarter of the heap. */
    readonly bytesInFlightMax: number;
    readonly aheadMs: number;
    readonly names: "translate" | "reject";
    /** Takes precedence over `names`. */
    readonly keepNames: boolean;
    readonly units: readonly UnitRule[];
    readonly nan: "reject" | "keep";
    readonly infinite: "reject" | "keep";
    readonly dedupBytesMax: number;
    readonly ranges: readonly RangeRule[];
  };
  readonly ha: {
    /** Undefined stores the samples of all replicas. */
    readonly replicaLabel: string | undefined;
    readonly groupLabels: readonly string[];
    readonly failoverTimeoutMs: number;
  };
  readonly otlp: {
    readonly promoteResourceAttributes: readonly string[];
    readonly histogramRanges: readonly HistogramRangeRule[];
    readonly nativeHistograms?: boolean | undefined;
    readonly nativeDeltas: boolean;
    readonly streamLabels?: readonly ("scope" | "unit" | "type" | "start_time")[] | undefined;
  };
  readonly limits: {
    readonly messageBytesMax: number;
    readonly samplesPerMessageMax: number;
    readonly seriesPerHostMax: number;
    readonly seriesPerSourceMax: number;
    readonly labelsMax: number;
    readonly nameBytesMax: number;
    readonly labelValueBytesMax: number;
    readonly histogramBucketsMax: number;
    readonly streamsPerConnectionMax: number;
    readonly connectionsPerAddressMax: number;
    readonly connectionsMax: number;
    readonly httpIdleTimeoutMs: number;
    readonly connectionBytesInFlightMax: number;
    readonly httpBodyBytesMax: number;
  };
  readonly query: {
    readonly samplesMax: number;
    readonly memoryBytesMax?: number;
    readonly workersMax?: number;
    readonly concurrencyMax: number;
    readonly timeoutMs: number;
    readonly cacheBytesMax: number;
  };
  readonly log: {
    readonly level: "trace" | "debug" | "info" | "warn" | "error" | "fatal" | "silent";
  };
  readonly shutdown: {
    readonly drainTimeoutMs: number;
  };
  readonly agents: {
    readonly heartbeatIntervalMs: number;
  };
  readonly hosts: {
    readonly file: string | undefined;
    /** The ranges that checks and scans may connect to. Empty allows all but loopback and link-local addresses. */
    readonly ranges: readonly string[];
    readonly checks: readonly HostCheckRule[];
    /** Absolute paths; empty: no scripts are run. */
    readonly scriptFolders: readonly string[];
    readonly shortLivedMs: number;
    readonly doubtTimeoutMs: number;
    readonly scan: {
      /** The ranges that are scanned periodically. Empty disables periodic scans. */
      readonly ranges: readonly string[];
      readonly excludes: readonly string[];
      readonly port: number;
      readonly intervalMs: number;
      readonly probesPerSecond: number;
    };
    readonly multicast: {
      /** Without a secret, beacons are disabled. */
      readonly secret: string | undefined;
      readonly group: string;
      readonly port: number;
      /** Empty: all but loopback. */
      readonly interfaces: readonly string[];
    };
  };
  /** Only for a broker in a cluster. */
  readonly scaling: ScalingConfig;
  readonly alerts: AlertsConfig;
}

/** Which rules the broker evaluates, and where it sends alerts. */
export interface AlertsConfig extends ReceiversConfig {
  /** A `*` in a path matches any characters. */
  readonly ruleFiles: readonly string[];
  readonly starterRules: boolean;
  /** Whether the starter rules include those about hosts and targets. Default: true. */
  readonly starterHostRules?: boolean;
  readonly everyMs: number;
  /** The base URL of links in messages. Defaults to the broker's own address. */
  readonly externalUrl: string | undefined;
  /** Labels for outgoing alerts, each as `name=value`. */
  readonly externalLabels?: readonly string[];
  /** The path of an Alertmanager's configuration file. */
  readonly alertmanagerConfig?: string | undefined;
  /** The path of a Prometheus's configuration file. */
  readonly prometheusConfig?: string | undefined;
  readonly log: boolean;
  readonly alertmanagers: readonly string[];
  readonly alertmanagerAuth?: AlertmanagerAuthConfig;
  /** `groupBy` and the three durations after it do not apply to Alertmanagers, which do their own grouping. */
  readonly groupBy: readonly string[];
  readonly groupWaitMs: number;
  readonly groupIntervalMs: number;
  readonly repeatIntervalMs: number;
}

/** The receivers that get grouped messages. A loaded configuration has all optional members. */
export interface ReceiversConfig {
  readonly webhook: HttpCredentials & {
    readonly url: string | undefined;
    readonly secret: string | undefined;
    readonly bodyFile: string | undefined;
  };
  readonly dingtalk?: SignedBotConfig;
  readonly wecom?: { readonly url: string | undefined };
  readonly feishu?: SignedBotConfig;
  readonly slack?: { readonly url: string | undefined };
  /** `server`, `from` and `to` must be set together, and so must `username` and `password`. */
  readonly email: {
    /** `smtp://host:port`, or `smtps://` for implicit TLS. */
    readonly server: string | undefined;
    readonly username: string | undefined;
    readonly password: string | undefined;
    readonly from: string | undefined;
    /** Addresses, separated by commas. */
    readonly to: string | undefined;
    readonly allowCleartextPassword?: boolean;
    readonly tls?: EmailTlsConfig;
  };
}

/** How the cluster adds and removes brokers automatically. The leader's settings apply, so all brokers should have the same. */
export interface ScalingConfig {
  readonly provider: "process" | "webhook" | "kubernetes";
  readonly everyMs: number;
  readonly minBrokers: number;
  /** At least `minBrokers`. */
  readonly maxBrokers: number;
  readonly targetCpuPercent: number;
  readonly targetMemoryPercent: number;
  readonly targetConnections: number;
  readonly ackP95Ms: number;
  readonly tolerancePercent: number;
  readonly warmUpMs: number;
  readonly outWindowMs: number;
  readonly inWindowMs: number;
  readonly outStepBrokers: number;
  readonly outStepPercent: number;
  readonly outPeriodMs: number;
  readonly inPeriodMs: number;
  readonly inAfterOutMs: number;
  readonly provisionTimeoutMs: number;
  readonly drainTimeoutMs: number;
  readonly attemptsMax: number;
  readonly retryDelayMs: number;
  readonly pollMs: number;
  /** If `provider` is `process` and no directory is set, automatic scaling is off. */
  readonly process: { readonly directory: string | undefined };
  /** Required if `provider` is `webhook`. */
  readonly webhook: { readonly url: string | undefined; readonly secret: string | undefined };
  /** Required if `provider` is `kubernetes`. */
  readonly kubernetes: { readonly statefulSet: string | undefined };
}

/** The credentials for an HTTP server: `username` and `password`, or `bearerToken`, or none. */
export interface HttpCredentials {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly bearerToken?: string | undefined;
}

/** The credentials for Alertmanagers. */
export interface AlertmanagerAuthConfig extends HttpCredentials {
  /** The credentials are sent only to the origins of these URLs. */
  readonly servers: readonly string[];
}

/** A group bot of DingTalk or Feishu. */
export interface SignedBotConfig {
  readonly url: string | undefined;
  /** Undefined: requests are not signed. */
  readonly secret: string | undefined;
  /** The word that every message starts with. */
  readonly keyword: string | undefined;
}

/** How connections to the mail server are encrypted. */
export interface EmailTlsConfig {
  /** Applies to `smtp://` only. */
  readonly startTls: "auto" | "required" | "off";
  readonly caFile: string | undefined;
  readonly serverName: string | undefined;
  readonly insecureSkipVerify: boolean;
  /** `certFile` and `keyFile` must be set together. */
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
}
