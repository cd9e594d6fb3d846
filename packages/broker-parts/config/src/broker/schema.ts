import { key } from "../key.ts";
import { isListenable } from "../loopback.ts";
import { defineSchema, type Schema } from "../schema.ts";
import { day, GiB, hour, KiB, MiB, minute, second } from "../units.ts";
import { boolean, bytes, duration, integer, list, oneOf, text } from "../value-type.ts";
import { alertsKeys } from "./alerts.ts";
import type { BrokerConfig } from "./config.ts";
import { hostCheckRule } from "./host-check.ts";
import { rules } from "./rules.ts";
import { scalingKeys } from "./scaling.ts";
import {
  areSeeds,
  attributeName,
  folder,
  histogramRangeRule,
  hostNameOrWildcard,
  isGroup,
  isRedisUrl,
  isSecret,
  ownAddress,
  path,
  policy,
  port,
  range,
  rangeRule,
  redisAddresses,
  retention,
  retentionRule,
  unitRule,
  withoutPassword,
} from "./values.ts";

/**
 * Variables of the same prefix that are read elsewhere: by the broker's command line, `monctl`, the agent and the
 * repository's tools, any of which may share an environment with a broker.
 */
const othersVariable = /^MON_(CONFIG|BROKER|TIMEOUT|CA|CERT|KEY|TOKEN(_FILE)?|(AGENT|TOOLS)_[A-Z_]+)$/;

/**
 * The names that Kubernetes gives every pod for a service called `mon` or `mon-…`: `MON_PORT_7400_TCP_ADDR`. They are
 * no settings.
 */
const serviceLink = /_(SERVICE_(HOST|PORT(_[A-Z0-9_]+)?)|PORT(_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?)$/;

/** The schema of {@link BrokerConfig}. */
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
        description: "This broker's name in the cluster. Never give two brokers the same.",
      },
    ),
    dataDir: key(path, {
      default: "./data",
      flag: "--data-dir <path>",
      restart: true,
      description: "Directory of all that this broker stores. Only one broker can use it at a time.",
    }),
    listen: {
      address: key(text({ what: "an IP address or host name", lengthMax: 253, accepts: isListenable }), {
        default: "127.0.0.1",
        flag: "--listen <address>",
        restart: true,
        description:
          "Address of the gRPC and the HTTP port. Beyond loopback it needs `tls` and a token or certificates, or `insecure: true`.",
      }),
      grpcPort: key(port, {
        default: 7_400,
        flag: "--grpc-port <port>",
        restart: true,
        description: "Port of gRPC, for agents and queries; 0: any free one.",
      }),
      httpPort: key(port, {
        default: 7_480,
        flag: "--http-port <port>",
        restart: true,
        description: "Port of HTTP, for the page, health and metrics; 0: any free one.",
      }),
      otlpGrpcPort: key(port, {
        optional: "none",
        restart: true,
        description: "Further port for OTLP by gRPC, usually 4317.",
      }),
      otlpHttpPort: key(port, {
        optional: "none",
        restart: true,
        description: "The same by HTTP, usually 4318.",
      }),
      hostNames: key(list(hostNameOrWildcard, { of: "host names", itemsMax: 64 }), {
        default: [],
        restart: false,
        description:
          "Further names that the HTTP port answers to, such as a proxy's: `mon.example.org`, `*.mon.svc.cluster.local`. Others get 421.",
      }),
    },
    insecure: key(boolean(), {
      default: false,
      flag: "--insecure",
      restart: true,
      description:
        "Allows listening beyond loopback without TLS. Until there are tokens, anyone who can reach the ports can read and write all data.",
    }),
    tls: {
      certFile: key(path, {
        optional: "no TLS",
        restart: true,
        description: "Certificate chain of the gRPC and HTTP ports; needs `tls.keyFile`.",
      }),
      keyFile: key(path, {
        optional: "no TLS",
        restart: true,
        description: "Private key of `tls.certFile`.",
      }),
      clientCaFile: key(path, {
        optional: "no client certificates",
        restart: true,
        description:
          "Authorities that sign callers' certificates. Callers without a certificate need a token.",
      }),
    },
    access: {
      adminToken: key(
        text({
          what: "a token as monctl makes them",
          lengthMax: 64,
          accepts: (token) => /^mon_[0-9a-f]{16}_[A-Za-z0-9_-]{43}$/.test(token),
        }),
        {
          optional: "only the cluster's tokens",
          restart: true,
          secret: true,
          description:
            "An admin's token that this broker always accepts; `monctl tls init` makes one. All brokers of a cluster that it forms accept it too.",
        },
      ),
      tokenLifetimeMs: key(duration({ min: 0, max: 36_500 * day }), {
        default: 0,
        restart: false,
        description: "Longest lifetime of new tokens, and that of those made without one; 0: unlimited.",
      }),
      joinTokenLifetimeMs: key(duration({ min: minute, max: 7 * day }), {
        default: hour,
        restart: false,
        description: "Lifetime of join tokens that are made without one.",
      }),
    },
    cluster: {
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
      listenAddress: key(
        text({ what: "an IP address or host name", lengthMax: 253, accepts: isListenable }),
        {
          default: "127.0.0.1",
          flag: "--peer-listen <address>",
          restart: true,
          description: "Address of the port for other brokers. Beyond loopback it needs `cluster.tls`.",
        },
      ),
      listenPort: key(port, {
        default: 7_401,
        flag: "--peer-port <port>",
        restart: true,
        description: "Port for other brokers, opened only in a cluster; 0: any free one.",
      }),
      advertisedHost: key(
        text({ what: "an IP address or host name", lengthMax: 253, accepts: isListenable }),
        {
          optional: "the address it listens on, or the machine's host name",
          restart: true,
          description: "Where other brokers and clients reach this one.",
        },
      ),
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
    },
    store: {
      kind: key(oneOf("level", "memory", "redis"), {
        default: "level",
        restart: true,
        description:
          "Where samples are stored: on disk in `dataDir`, in memory until the broker stops, or in a Redis that brokers share.",
      }),
      retentionMs: key(retention, {
        default: 7 * day,
        restart: false,
        description:
          "Samples are deleted at this age, and older reports are refused. A shorter value deletes data after `store.retentionGraceMs`.",
      }),
      retentionRules: key(list(retentionRule, { of: "retention rules", itemsMax: 1_000 }), {
        default: [],
        restart: false,
        description:
          "Other ages for some hosts: `{ hosts, retentionMs, hostRetentionMs }`, where `hosts` takes `*` and `?`. The first rule that matches counts. Only with Redis.",
      }),
      retentionGraceMs: key(duration({ min: 0, max: 365 * day }), {
        default: day,
        restart: false,
        description:
          "How long the previous retention stays in force after it was shortened; 0: no grace period. `monctl store apply-retention` ends it early.",
      }),
      backup: {
        everyMs: key(duration({ min: 0, max: 365 * day }), {
          default: 0,
          restart: false,
          description:
            "How often the broker backs up its store, at least a minute; 0: never. Where brokers share a store, set it on one of them.",
        }),
        keep: key(integer({ min: 1, max: 10_000 }), {
          default: 7,
          restart: false,
          description: "Backups that are kept; the oldest is deleted when a new one is complete.",
        }),
        directory: key(path, {
          optional: "`backups` in `dataDir`",
          restart: true,
          description: "Where backups go, best on another disk.",
        }),
      },
      level: {
        generationBytes: key(bytes({ min: MiB, max: 256 * MiB }), {
          default: 32 * MiB,
          restart: true,
          description:
            "Reports in the journal and in memory before they are flushed to segments, up to twice as many. A start reads them again.",
        }),
        generationAgeMs: key(duration({ min: second, max: day }), {
          default: 30 * minute,
          restart: true,
          description: "Reports are flushed at this age even if they are few.",
        }),
        writeBufferBytes: key(bytes({ min: MiB, max: 32 * MiB }), {
          default: 16 * MiB,
          restart: true,
          description:
            "Bytes written before LevelDB makes a table file. More writes faster and starts slower.",
        }),
        cacheBytes: key(bytes({ min: MiB, max: GiB }), {
          default: 64 * MiB,
          restart: true,
          description: "Cache for reads, outside the JavaScript heap.",
        }),
        openCheckBytes: key(bytes({ min: 0, max: 1_024 * GiB }), {
          default: 64 * MiB,
          restart: true,
          description:
            "Chunks, not yet converted to segments, that a start verifies. The rest is verified a minute later in the background.",
        }),
        compression: key(boolean(), {
          default: false,
          restart: true,
          description:
            "Compresses LevelDB's tables, which have series, last values and metadata. Segments are always compressed.",
        }),
      },
      redis: {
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
      },
    },
    intake: {
      batchReportsMax: key(integer({ min: 1, max: 100_000 }), {
        default: 500,
        restart: false,
        description: "Most reports in one write to the store.",
      }),
      batchBytesMax: key(bytes({ min: 4 * KiB, max: 64 * MiB }), {
        default: MiB,
        restart: false,
        description: "Most bytes in one write. A larger report is written alone.",
      }),
      flushesInFlightMax: key(integer({ min: 1, max: 64 }), {
        default: 2,
        restart: false,
        description: "Most writes at a time. What arrives meanwhile makes the next batch.",
      }),
      lingerMs: key(duration({ min: 0, max: minute }), {
        default: 0,
        restart: false,
        description:
          "How long a batch waits for more reports, which delays each acknowledgement. 0: not at all.",
      }),
      flushTimeoutMs: key(duration({ min: 100, max: 5 * minute }), {
        default: 5 * second,
        restart: false,
        description:
          "How long a report may wait for its write, and a write take, before callers are asked to retry.",
      }),
      bytesInFlightMax: key(bytes({ min: 0, max: 1_024 * GiB }), {
        default: 0,
        restart: false,
        description:
          "Most bytes received and not yet stored, over all connections; 0: a quarter of the heap.",
      }),
      aheadMs: key(duration({ min: 0, max: day }), {
        default: 10 * minute,
        restart: false,
        description: "How far a report's time may be ahead of the broker's clock.",
      }),
      names: key(oneOf("translate", "reject"), {
        default: "translate",
        restart: false,
        description:
          "Whether OpenTelemetry's names are translated (`system.cpu.utilization` to `system_cpu_utilization_ratio`) or rejected.",
      }),
      keepNames: key(boolean(), {
        default: false,
        restart: false,
        description:
          "Whether every metric and label name is stored as it is sent, by every protocol. `intake.names` is then ignored.",
      }),
      units: key(list(unitRule, { of: "unit rules", itemsMax: 1_000 }), {
        default: [],
        restart: false,
        description:
          'Units that translated names end with: `{ metric, unit }`, where `metric` takes `*` and `?`, and `unit` is `By`, `s`, `"1"` or the like. Those of OpenTelemetry\'s system metrics are known.',
      }),
      nan: key(policy, {
        default: "reject",
        restart: false,
        description: "What happens to samples that are NaN.",
      }),
      infinite: key(policy, {
        default: "reject",
        restart: false,
        description: "What happens to infinite samples.",
      }),
      dedupBytesMax: key(bytes({ min: 64 * KiB, max: 16 * GiB }), {
        default: 32 * MiB,
        restart: true,
        description: "Memory to recognise repeated reports. With less, more of them reach the store.",
      }),
      ranges: key(list(rangeRule, { of: "range rules", itemsMax: 1_000 }), {
        default: [],
        restart: false,
        description:
          "Valid values of metrics: `{ metric, min, max, action }`, where `metric` takes `*` and `?`. Other samples are dropped or marked as outliers, by `action`: `drop` or `mark`.",
      }),
    },
    otlp: {
      promoteResourceAttributes: key(list(attributeName, { of: "attribute names", itemsMax: 64 }), {
        default: [],
        restart: false,
        description:
          "Resource attributes that become labels of every series of their resource, such as `service.version`. Without `service.instance.id`, those that identify a process, container or pod always do.",
      }),
      histogramRanges: key(list(histogramRangeRule, { of: "histogram ranges", itemsMax: 1_000 }), {
        default: [],
        restart: false,
        description:
          "The values between which exponential histograms have buckets: `{ metric, min, max }`, where `metric` is the name as sent and takes `*` and `?`. By default the range follows from the unit.",
      }),
    },
    limits: {
      messageBytesMax: key(bytes({ min: KiB, max: 64 * MiB }), {
        default: 4 * MiB,
        restart: false,
        description: "Largest message, after decompression. Remote write and OTLP accept 32 MiB.",
      }),
      samplesPerMessageMax: key(integer({ min: 1, max: 1_000_000 }), {
        default: 10_000,
        restart: false,
        description: "Most samples in a message.",
      }),
      seriesPerHostMax: key(integer({ min: 1, max: 10_000_000 }), {
        default: 50_000,
        restart: false,
        description:
          "Most active series of a host. Samples of further ones are rejected. A series has ended after a stale marker or 4 hours without a sample; including ended series, a host may have 10 times as many.",
      }),
      seriesPerSourceMax: key(integer({ min: 1, max: 10_000_000 }), {
        default: 1_000_000,
        restart: false,
        description:
          "The same for series with a label `instance`, as remote write and OTLP have them: one exporter may speak for a whole cluster.",
      }),
      labelsMax: key(integer({ min: 1, max: 256 }), {
        default: 32,
        restart: false,
        description: "Most labels of a series.",
      }),
      nameBytesMax: key(bytes({ min: 16, max: 64 * KiB }), {
        default: KiB,
        restart: false,
        description: "Longest name of a metric or label.",
      }),
      labelValueBytesMax: key(bytes({ min: 16, max: 64 * KiB }), {
        default: 2 * KiB,
        restart: false,
        description: "Longest value of a label.",
      }),
      streamsPerConnectionMax: key(integer({ min: 1, max: 10_000 }), {
        default: 64,
        restart: false,
        description: "Most streams at a time on a connection.",
      }),
      connectionsPerAddressMax: key(integer({ min: 1, max: 100_000 }), {
        default: 200,
        restart: false,
        description: "Most connections from an address.",
      }),
      connectionsMax: key(integer({ min: 1, max: 1_000_000 }), {
        default: 4_096,
        restart: false,
        description: "Most connections in all.",
      }),
      connectionBytesInFlightMax: key(bytes({ min: 64 * KiB, max: GiB }), {
        default: 8 * MiB,
        restart: false,
        description:
          "Most bytes received from a connection and not yet stored. Then the broker stops reading from it.",
      }),
      httpBodyBytesMax: key(bytes({ min: KiB, max: 32 * MiB }), {
        default: 256 * KiB,
        restart: false,
        description: "Largest request body on the HTTP port.",
      }),
    },
    query: {
      samplesMax: key(integer({ min: 1_000, max: 10_000_000_000 }), {
        default: 50_000_000,
        restart: false,
        description: "Most samples that a query may read.",
      }),
      concurrencyMax: key(integer({ min: 1, max: 256 }), {
        default: 8,
        restart: false,
        description:
          "Most queries at a time. Up to 1,024 more wait until their timeout. Rules do not wait for them.",
      }),
      timeoutMs: key(duration({ min: 100, max: 10 * minute }), {
        default: 30 * second,
        restart: false,
        description: "How long a query may take.",
      }),
      cacheBytesMax: key(bytes({ min: 0, max: GiB }), {
        default: 64 * MiB,
        restart: false,
        description: "Results of range queries that are kept for the next ones; 0 keeps none.",
      }),
    },
    log: {
      level: key(oneOf("trace", "debug", "info", "warn", "error", "fatal", "silent"), {
        default: "info",
        flag: "--log-level <level>",
        restart: false,
        description: "Least severe messages that are logged.",
      }),
    },
    shutdown: {
      drainTimeoutMs: key(duration({ min: 0, max: 10 * minute }), {
        default: 10 * second,
        restart: false,
        description: "How long a stopping broker may take to store and acknowledge what it has received.",
      }),
    },
    agents: {
      heartbeatIntervalMs: key(duration({ min: second, max: hour }), {
        default: 30 * second,
        restart: false,
        description: "How often agents are asked for a heartbeat.",
      }),
    },
    hosts: {
      file: key(path, {
        optional: "none",
        restart: true,
        description: "YAML or JSON file with further hosts, read again when it changes.",
      }),
      ranges: key(list(range, { of: "ranges of addresses", itemsMax: 256 }), {
        default: [],
        restart: false,
        description:
          "Only these addresses are checked and scanned; by default all but loopback. Link-local addresses never are.",
      }),
      checks: key(list(hostCheckRule, { of: "host checks", itemsMax: 1_000 }), {
        default: [],
        restart: false,
        description:
          "Checks of hosts besides heartbeats: `{ hosts, checkId, kind }` with what the kind needs, where `hosts` takes `*` and `?`. Give all brokers the same.",
      }),
      scriptFolders: key(list(folder, { of: "folders", itemsMax: 16 }), {
        default: [],
        restart: true,
        description:
          "Folders with the programs that checks of the kind `script` may run, as the broker's user. By default none.",
      }),
      shortLivedMs: key(duration({ min: 0, max: 7 * day }), {
        default: 10 * minute,
        restart: false,
        description:
          "A sender that has reported for this long counts as a machine, and is down when it stops. Pods and senders with a `service.instance.id` never do.",
      }),
      scan: {
        ranges: key(list(range, { of: "ranges of addresses", itemsMax: 256 }), {
          default: [],
          restart: false,
          description:
            "Ranges that are regularly scanned for agents. Give all brokers of a cluster the same.",
        }),
        excludes: key(list(range, { of: "ranges of addresses", itemsMax: 256 }), {
          default: [],
          restart: false,
          description: "Addresses that no scan connects to.",
        }),
        port: key(integer({ min: 1, max: 65_535 }), {
          default: 7_410,
          restart: false,
          description: "Port that scans look for, `mon-agent --listen`.",
        }),
        intervalMs: key(duration({ min: minute, max: 30 * day }), {
          default: hour,
          restart: false,
          description: "Time from the start of one scan to the next.",
        }),
        probesPerSecond: key(integer({ min: 1, max: 100_000 }), {
          default: 500,
          restart: false,
          description:
            "Most connections a second that a scan opens, unless its request names another number.",
        }),
      },
      multicast: {
        secret: key(
          text({ what: "a secret of at least 16 characters,", lengthMax: 1_024, accepts: isSecret }),
          {
            optional: "no beacons",
            restart: true,
            secret: true,
            description:
              "Secret that beacons are signed with, shared by brokers (`cluster.join: multicast`) and agents (`mon-agent --beacon-secret-file`).",
          },
        ),
        group: key(
          text({ what: "an address from 224.0.0.0 to 239.255.255.255", lengthMax: 15, accepts: isGroup }),
          {
            default: "239.255.77.79",
            restart: true,
            description: "Multicast group of the beacons.",
          },
        ),
        port: key(integer({ min: 1, max: 65_535 }), {
          default: 7_446,
          restart: true,
          description: "UDP port of the beacons.",
        }),
        interfaces: key(list(ownAddress, { of: "addresses", itemsMax: 64 }), {
          default: [],
          restart: true,
          description: "This machine's addresses for beacons; by default all but loopback.",
        }),
      },
    },
    scaling: scalingKeys,
    alerts: alertsKeys,
  },
});
