import { describe, expect, test } from "vitest";
import { brokerSchema } from "../src/broker/schema.ts";
import { describeSchema } from "../src/describe.ts";
import { isLoopback } from "../src/loopback.ts";
import { configErrorOf, load, loadYaml } from "./broker-config.ts";

const token = `mon_0123456789abcdef_${"x".repeat(43)}`;

describe("the broker's configuration", () => {
  test("has the documented defaults", () => {
    expect(load().config).toEqual({
      nodeId: "test-node",
      dataDir: "./data",
      listen: { address: "127.0.0.1", grpcPort: 7400, httpPort: 7480, hostNames: [] },
      insecure: false,
      tls: { certFile: undefined, keyFile: undefined, clientCaFile: undefined },
      access: { adminToken: undefined, tokenLifetimeMs: 0, joinTokenLifetimeMs: 3_600_000 },
      cluster: {
        bootstrap: false,
        join: undefined,
        peersFile: undefined,
        listenAddress: "127.0.0.1",
        listenPort: 7401,
        advertisedHost: undefined,
        zone: undefined,
        weightPercent: 100,
        copies: 2,
        shardBucketMs: 3_600_000,
        virtualNodes: 150,
        hash: "crc32-fmix32",
        copyBytesPerSecondMax: 16 * 2 ** 20,
        replaceAfterMs: 600_000,
        votersMax: 5,
        tls: { certFile: undefined, keyFile: undefined, caFile: undefined, caKeyFile: undefined },
      },
      store: {
        kind: "level",
        retentionGraceMs: 86_400_000,
        backup: {
          everyMs: 0,
          keep: 7,
          incremental: false,
          directory: undefined,
          s3: {
            endpoint: undefined,
            region: "us-east-1",
            accessKeyId: undefined,
            secretAccessKey: undefined,
          },
        },
        level: {
          generationBytes: 32 * 2 ** 20,
          generationAgeMs: 1_800_000,
          writeBufferBytes: 16 * 2 ** 20,
          cacheBytes: 128 * 2 ** 20,
          openCheckBytes: 64 * 2 ** 20,
          compression: false,
        },
        redis: {
          url: undefined,
          sentinels: undefined,
          masterName: undefined,
          nodes: undefined,
          username: undefined,
          password: undefined,
          sentinelUsername: undefined,
          sentinelPassword: undefined,
          tls: {
            enabled: false,
            caFile: undefined,
            certFile: undefined,
            keyFile: undefined,
            servername: undefined,
          },
          prefix: "monitor",
          layout: "packed",
          hashTags: true,
          replicaLagMs: 0,
          connectionsPerNode: 1,
          commandTimeoutMs: 5_000,
          copies: undefined,
          acceptsLoss: false,
          queueRetentionMs: 3_600_000,
          cleanIntervalMs: 600_000,
        },
      },
      intake: {
        batchReportsMax: 500,
        batchBytesMax: 2 ** 20,
        flushesInFlightMax: 2,
        lingerMs: 0,
        flushTimeoutMs: 5_000,
        bytesInFlightMax: 0,
        aheadMs: 600_000,
        names: "translate",
        keepNames: false,
        units: [],
        nan: "reject",
        infinite: "reject",
        dedupBytesMax: 32 * 2 ** 20,
        ranges: [],
      },
      limits: {
        messageBytesMax: 4 * 2 ** 20,
        samplesPerMessageMax: 10_000,
        seriesPerHostMax: 50_000,
        seriesPerSourceMax: 1_000_000,
        labelsMax: 128,
        nameBytesMax: 1_024,
        labelValueBytesMax: 16_384,
        histogramBucketsMax: 1_024,
        streamsPerConnectionMax: 64,
        connectionsPerAddressMax: 1_024,
        connectionsMax: 4_096,
        httpIdleTimeoutMs: 120_000,
        connectionBytesInFlightMax: 8 * 2 ** 20,
        httpBodyBytesMax: 4 * 2 ** 20,
      },
      otlp: {
        promoteResourceAttributes: [],
        histogramRanges: [],
        nativeHistograms: undefined,
        nativeDeltas: false,
        streamLabels: undefined,
      },
      ha: { replicaLabel: undefined, groupLabels: ["cluster", "prometheus"], failoverTimeoutMs: 30_000 },
      query: {
        samplesMax: 1_000_000_000_000,
        memoryBytesMax: 1_073_741_824,
        workersMax: 32,
        concurrencyMax: 8,
        timeoutMs: 30_000,
        cacheBytesMax: 67_108_864,
      },
      log: { level: "info" },
      shutdown: { drainTimeoutMs: 10_000 },
      agents: { heartbeatIntervalMs: 30_000 },
      hosts: {
        file: undefined,
        ranges: [],
        checks: [],
        scriptFolders: [],
        shortLivedMs: 600_000,
        doubtTimeoutMs: 300_000,
        scan: { ranges: [], excludes: [], port: 7_410, intervalMs: 3_600_000, probesPerSecond: 500 },
        multicast: { secret: undefined, group: "239.255.77.79", port: 7_446, interfaces: [] },
      },
      alerts: {
        ruleFiles: [],
        starterRules: true,
        starterHostRules: true,
        everyMs: 15_000,
        externalUrl: undefined,
        log: true,
        alertmanagers: [],
        alertmanagerAuth: { servers: [], username: undefined, password: undefined, bearerToken: undefined },
        groupBy: ["alertname"],
        groupWaitMs: 30_000,
        externalLabels: [],
        prometheusConfig: undefined,
        alertmanagerConfig: undefined,
        groupIntervalMs: 300_000,
        repeatIntervalMs: 14_400_000,
        webhook: {
          url: undefined,
          secret: undefined,
          bodyFile: undefined,
          username: undefined,
          password: undefined,
          bearerToken: undefined,
        },
        email: {
          server: undefined,
          username: undefined,
          password: undefined,
          from: undefined,
          to: undefined,
          allowCleartextPassword: false,
          tls: {
            startTls: "auto",
            caFile: undefined,
            serverName: undefined,
            insecureSkipVerify: false,
            certFile: undefined,
            keyFile: undefined,
          },
        },
        dingtalk: { url: undefined, secret: undefined, keyword: undefined },
        wecom: { url: undefined },
        feishu: { url: undefined, secret: undefined, keyword: undefined },
        slack: { url: undefined },
      },
      scaling: {
        provider: "process",
        everyMs: 15_000,
        minBrokers: 3,
        maxBrokers: 9,
        targetCpuPercent: 70,
        targetMemoryPercent: 75,
        targetConnections: 3_000,
        ackP95Ms: 200,
        tolerancePercent: 10,
        warmUpMs: 120_000,
        outWindowMs: 30_000,
        inWindowMs: 300_000,
        outStepBrokers: 2,
        outStepPercent: 50,
        outPeriodMs: 60_000,
        inPeriodMs: 300_000,
        inAfterOutMs: 600_000,
        provisionTimeoutMs: 300_000,
        drainTimeoutMs: 600_000,
        attemptsMax: 3,
        retryDelayMs: 30_000,
        pollMs: 5_000,
        process: { directory: undefined },
        webhook: { url: undefined, secret: undefined },
        kubernetes: { statefulSet: undefined },
      },
    });
  });

  test("takes names of proxies and services, of which the first part may be any", () => {
    const names = ["mon.example.org", "*.mon.svc", "mon_lb_1"];
    expect(load({ set: [`listen.hostNames=${JSON.stringify(names)}`] }).config.listen.hostNames).toEqual(
      names,
    );
    for (const name of ["*", "a.*", "*.*.org", "https://mon.example.org", "mon.example.org:443"])
      expect(() => load({ set: [`listen.hostNames=["${name}"]`] })).toThrow(
        "expected a host name, whose first part may be *",
      );
  });

  test("names the unit of each duration and size", () => {
    for (const { path, type } of describeSchema(brokerSchema)) {
      if (type === "duration") expect(path).toMatch(/Ms$/);
      if (type === "size") expect(path).toMatch(/Bytes(InFlight|PerSecond)?(Max)?$|bytesInFlightMax$/);
    }
  });

  test.each([
    [
      "directory=s3://backups/mon",
      "needs store.backup.s3.endpoint, store.backup.s3.accessKeyId, store.backup.s3.secretAccessKey",
    ],
    ["directory=s3:/backups", "expected a path, or s3://<bucket>/<prefix>"],
    ["directory=https://localhost/backups", "expected a path, or s3://<bucket>/<prefix>"],
    ["s3.endpoint=https://{bucket}.localhost", "an S3 endpoint is configured, and not used"],
    ["s3.endpoint=localhost:9000", "expected an http or https URL"],
  ])("refuses store.backup.%s alone", (setting, message) => {
    expect(configErrorOf(() => load({ set: [`store.backup.${setting}`] })).message).toContain(message);
  });

  test("can be changed live, but for what is read once: addresses, files, the store's kind and its buffers", () => {
    const once =
      /^(nodeId|dataDir|insecure|tls|access\.adminToken|listen\.(?!hostNames)|cluster\.(?!replaceAfter|voters|copyBytes)|store\.(kind|level|backup\.(directory|s3)|redis\.(?!\w+RetentionMs|clean|replicaLag))|intake\.dedup|hosts\.(file|scriptFolders|multicast)|scaling\.(provider|process|webhook|kubernetes))/;
    const keys = describeSchema(brokerSchema);
    expect(keys.filter(({ restart }) => restart)).toEqual(keys.filter(({ path }) => once.test(path)));
  });

  test.each([
    [
      ["store.kind=redis"],
      /store.kind: set exactly one of store.redis.url, store.redis.sentinels and store.redis.nodes/,
    ],
    [
      ["store.redis.url=redis://a"],
      /store.redis.url: a Redis is configured, and not used: set store.kind to redis/,
    ],
    [
      ["store.kind=redis", "store.redis.url=redis://a", "store.redis.nodes=b:1"],
      /set exactly one of store.redis.url/,
    ],
    [["store.kind=redis", "store.redis.sentinels=a:1"], /store.redis.masterName together/],
    [
      ["store.kind=memory", 'store.retentionRules=[{ hosts: "a*", retentionMs: 1d }]'],
      /need store.kind redis or level/,
    ],
    [
      ["store.retentionRules=[{ retentionMs: 1d }]"],
      /retentionRules\[0\]: expected a rule with match or hosts/,
    ],
    [
      ["store.retentionRules=[{ match: up, retentionMs: 1d, hostRetentionMs: 2d }]"],
      /only in a rule without match/,
    ],
    [
      [
        "store.kind=redis",
        "store.redis.url=redis://a",
        "store.redis.layout=plain",
        "store.retentionRules=[{ match: up, retentionMs: 1d }]",
      ],
      /need store.redis.layout packed/,
    ],
    [["cluster.votersMax=4"], /cluster.votersMax: expected 1, 3, 5 or 7, got 4/],
    [["cluster.shardBucketMs=90m"], /cluster.shardBucketMs: expected whole hours/],
    [["cluster.shardBucketMs=1ms"], /1 ms is for brokers that share a store/],
    [
      ['hosts.checks=[{ hosts: "*", checkId: a, kind: ping }]'],
      /hosts.checks\[0\].kind: expected .*"script"/,
    ],
    [['hosts.checks=[{ hosts: "*", checkId: a, kind: tcp }]'], /hosts.checks\[0\].port: expected a port/],
    [["store.kind=redis", "store.redis.url=http://a"], /expected redis:\/\/host:port\/database/],
  ])("refuses %j", (set, message) => {
    expect(configErrorOf(() => load({ set })).message).toMatch(message);
  });

  test("takes a Redis in each of its deployments, with retention by host", () => {
    const rules = 'store.retentionRules=[{ hosts: "db-*", retentionMs: 30d, hostRetentionMs: 90d }]';
    for (const where of [
      ["store.redis.url=rediss://[::1]:6380/3"],
      ["store.redis.sentinels=a:26379, b:26379", "store.redis.masterName=mon"],
      ["store.redis.nodes=a:7000,b:7000"],
    ]) {
      const { store } = load({ set: ["store.kind=redis", rules, ...where] }).config;
      expect(store.retentionRules).toEqual([
        { hosts: "db-*", retentionMs: 30 * 86_400_000, hostRetentionMs: 90 * 86_400_000 },
      ]);
    }
  });

  test("takes checks of hosts, with durations as everywhere", () => {
    const rule = 'hosts: "web-*", checkId: page, kind: http, url: "http://{address}/", latencyMsMax: 2s';
    expect(load({ set: [`hosts.checks=[{ ${rule} }]`] }).config.hosts.checks).toEqual([
      { hosts: "web-*", checkId: "page", kind: "http", url: "http://{address}/", latencyMsMax: 2_000 },
    ]);
  });

  test("refuses a password in a Redis URL, without showing it", () => {
    const error = configErrorOf(() =>
      load({ set: ["store.kind=redis", "store.redis.url=redis://u:hunter2@a"] }),
    );
    expect(error.message).toContain('without user and password, of 1 to 1024 characters, got "<redacted>@a"');
    expect(JSON.stringify(error.problems)).not.toContain("hunter2");
  });

  test.each([
    "0.0.0.0",
    "::",
    "192.168.1.2",
    "broker.example",
    "128.0.0.1",
    "localhost.example",
    "::ffff:127.0.0.1",
  ])("listens on %s only with TLS or insecure: true", (address) => {
    const set = [`listen.address=${address}`];
    expect(configErrorOf(() => load({ set })).message).toBe(
      `listen.address: expected a loopback address, or tls.certFile and tls.keyFile, or insecure: true to be open to the network, got "${address}" (--set listen.address)`,
    );
    expect(load({ set, flags: { insecure: true } }).config.listen.address).toBe(address);
    const secured = [...set, "tls.certFile=c.pem", "tls.keyFile=k.pem"];
    expect(configErrorOf(() => load({ set: secured })).message).toMatch(/no caller could identify itself/);
    for (const way of ["tls.clientCaFile=ca.pem", `access.adminToken=${token}`, "cluster.join=a:7401"])
      expect(load({ set: [...secured, way] }).config.insecure).toBe(false);
  });

  test.each([
    "127.0.0.1",
    "127.1.2.3",
    "127.255.255.255",
    "::1",
    "0:0:0:0:0:0:0:1",
    "localhost",
    "LocalHost",
  ])("listens on %s, which is loopback, as it is", (address) => {
    expect(isLoopback(address)).toBe(true);
    expect(load({ flags: { listen: address } }).config.listen.address).toBe(address);
  });

  test("takes names with underscores, as Docker Compose gives them, wherever a host may be", () => {
    const redis = "store.kind=redis";
    for (const set of [
      ["cluster.join=mon_broker_1:7401, srv:_mon-peer._tcp.example.org"],
      ["cluster.advertisedHost=mon_broker_1"],
      ["listen.address=mon_broker_1", "insecure=true"],
      [redis, "store.redis.url=redis://redis_1:6379"],
      [redis, "store.redis.nodes=redis_1:6379,redis_2:6379"],
      [redis, "store.redis.sentinels=redis_sentinel_1:26379", "store.redis.masterName=m"],
    ])
      expect(load({ set }).config.nodeId).toBe("test-node");
  });

  test.each([
    "127.1",
    "127.0.0.256",
    "2130706433",
    "127.0.0.1.",
    "[::1]",
    "127.0.0.1:80",
    "a b",
    "-a",
    "::1%lo",
    "a..b",
  ])("does not take %j for an address", (address) => {
    expect(isLoopback(address)).toBe(false);
    const error = configErrorOf(() => load({ flags: { listen: address } }));
    expect(error.message).toContain("listen.address: expected an IP address or host name");
  });

  test("needs a certificate and its key, both or neither", () => {
    expect(configErrorOf(() => loadYaml("tls: { certFile: c.pem }")).message).toBe(
      "tls.certFile: needs tls.keyFile as well (mon.yaml:1)",
    );
    expect(configErrorOf(() => load({ env: { MON_TLS_KEY_FILE: "k.pem" } })).message).toBe(
      "tls.keyFile: needs tls.certFile as well (MON_TLS_KEY_FILE)",
    );
  });

  test("forms or joins the cluster of a list, in which each broker is named where one may have to be formed", () => {
    const join = "10.0.0.1:7401,mon-2:7401";
    expect(load({ flags: { bootstrap: true, join } }).config.cluster).toMatchObject({
      bootstrap: true,
      join,
    });
    for (const more of ["srv:_mon-peer._tcp.example.org", "multicast"]) {
      const flags = { bootstrap: true, join: `${join},${more}` };
      const set = ["hosts.multicast.secret=sixteen letters!"];
      expect(configErrorOf(() => load({ flags, set })).message).toContain(
        "cluster.join: with cluster.bootstrap name each broker as host:port",
      );
    }
  });

  test("joins by host and port", () => {
    for (const join of ["mon-1:7401, mon-2:7401", "[::1]:7401"]) {
      expect(load({ flags: { join } }).config.cluster.join).toBe(join);
    }
    for (const join of ["mon-1", "mon-1:7401,", "http://mon-1:7401", ":7401", "a b:1"]) {
      expect(configErrorOf(() => load({ flags: { join } })).message).toContain("cluster.join: expected");
    }
  });

  test("looks for a cluster by multicast with a secret alone", () => {
    const flags = { join: "multicast, mon-1:7401" };
    expect(configErrorOf(() => load({ flags })).message).toContain(
      "cluster.join: multicast needs hosts.multicast.secretFile",
    );
    const set = ["hosts.multicast.secret=sixteen letters!"];
    expect(load({ flags, set }).config.cluster.join).toBe(flags.join);
  });

  test("speaks to other brokers in plain text on loopback only, whatever insecure says", () => {
    const files = ["certFile", "keyFile", "caFile"].map((name) => `cluster.tls.${name}=x.pem`);
    const flags = { insecure: true, peerListen: "0.0.0.0" };
    expect(configErrorOf(() => load({ flags })).message).toContain(
      "cluster.listenAddress: expected a loopback address, or cluster.tls",
    );
    expect(load({ flags, set: files }).config.cluster.listenAddress).toBe("0.0.0.0");
    expect(configErrorOf(() => load({ set: files.slice(1) })).message).toContain(
      "set cluster.tls.certFile, cluster.tls.keyFile and cluster.tls.caFile together",
    );
  });

  test("has two ports that differ, unless both are any free port", () => {
    expect(configErrorOf(() => load({ flags: { grpcPort: "7480" } })).message).toBe(
      "listen.grpcPort: listen.grpcPort and listen.httpPort are the same: choose another port (--grpc-port)",
    );
    expect(load({ flags: { grpcPort: "0", httpPort: "0" } }).config.listen).toMatchObject({
      grpcPort: 0,
      httpPort: 0,
    });
  });

  test("lets a message of the largest size pass", () => {
    expect(configErrorOf(() => load({ set: ["limits.connectionBytesInFlightMax=1MiB"] })).message).toBe(
      "limits.connectionBytesInFlightMax: limits.connectionBytesInFlightMax is below limits.messageBytesMax, so the largest messages would never pass (--set limits.connectionBytesInFlightMax)",
    );
    expect(configErrorOf(() => load({ set: ["intake.bytesInFlightMax=1MiB"] })).message).toContain(
      "intake.bytesInFlightMax is below limits.messageBytesMax",
    );
  });

  test("scales with what its provider needs, and by bounds that leave something", () => {
    const scaling = (...set: string[]) =>
      configErrorOf(() => load({ set: set.map((each) => `scaling.${each}`) })).problems[0]!.expected;
    expect(scaling("provider=webhook", "webhook.url=https://h")).toContain(
      "needs scaling.webhook.url and scaling.webhook.secret",
    );
    expect(scaling("provider=kubernetes")).toContain("needs scaling.kubernetes.statefulSet");
    expect(scaling("minBrokers=10")).toContain("scaling.minBrokers is above scaling.maxBrokers");
    const { config } = load({ set: ["scaling.process.directory=/d"] });
    expect(config.scaling.process.directory).toBe("/d");
  });

  test("takes addresses and ranges of them, and nothing that only looks like one", () => {
    const ranges = ["10.0.0.0/8", "127.0.0.1", "2001:db8::/32", "::1"];
    expect(load({ set: [`hosts.ranges=${JSON.stringify(ranges)}`] }).config.hosts.ranges).toEqual(ranges);
    for (const range of ["10.0.0.0/33", "10.0.0.256", "10.0.0", "::/129", "web-1"])
      for (const path of ["hosts.ranges", "hosts.scan.ranges", "hosts.scan.excludes"])
        expect(configErrorOf(() => load({ set: [`${path}=["${range}"]`] })).message).toContain(
          `${path}[0]: expected an address or a range of addresses such as 10.0.0.0/8, got "${range}"`,
        );
  });

  test("does not check a rule over keys that are wrong by themselves", () => {
    const error = configErrorOf(() => load({ flags: { listen: "0.0.0.0", insecure: "perhaps" } }));
    expect(error.problems.map(({ path }) => path)).toEqual(["insecure"]);
  });

  test.each(["insecure: [", "insecure: true\n---\nlog: {}", "- insecure: true", "tls: null"])(
    "does not check a rule over keys that %j may have been meant to give",
    (text) => {
      const file = { path: "mon.yaml", text };
      expect(configErrorOf(() => load({ flags: { listen: "0.0.0.0" }, file })).problems).toHaveLength(1);
    },
  );

  test("names the item and the line of a bad range rule", () => {
    const text = `
intake:
  ranges:
    - { metric: node_*, min: 0, action: drop }
    - metric: 9lives
      max: .nan
    - { metric: a, action: drop }
    - { metric: a, min: 2, max: 1, action: mark }
    - { metric: a, min: 1, action: drop, severity: high }
`;
    expect(
      configErrorOf(() => loadYaml(text))
        .message.split("\n")
        .slice(1),
    ).toEqual([
      'intake.ranges[1].metric: expected a metric name of at most 1024 characters, with * and ? as wildcards, got "9lives" (mon.yaml:5)',
      "intake.ranges[1].max: expected a finite number, got NaN (mon.yaml:6)",
      'intake.ranges[1].action: expected "drop" or "mark", got nothing (mon.yaml:5)',
      "intake.ranges[2]: expected a rule with min, max or both, got a mapping (mon.yaml:7)",
      "intake.ranges[3].min: expected a bound that is not above max, got 2 (mon.yaml:8)",
      "intake.ranges[4].severity: expected a rule of metric, min, max and action, got an unknown key (mon.yaml:9)",
    ]);
  });

  test("names the item and the line of a bad unit rule", () => {
    const text = `
intake:
  units:
    - { metric: queue.*, unit: ms }
    - { metric: queue length, unit: a b }
    - { metric: a, unit: "", kind: gauge }
`;
    expect(
      configErrorOf(() => loadYaml(text))
        .message.split("\n")
        .slice(1),
    ).toEqual([
      `intake.units[1].metric: expected a name of OpenTelemetry's of at most 1024 characters, with * and ? as wildcards, got "queue length" (mon.yaml:5)`,
      'intake.units[1].unit: expected a unit of at most 63 characters, such as "By", "s" or "1", got "a b" (mon.yaml:5)',
      "intake.units[2].kind: expected a rule of metric and unit, got an unknown key (mon.yaml:6)",
    ]);
  });

  test("takes range rules from the environment as JSON", () => {
    const rule = { metric: "temp_*", min: -40, max: 125, action: "mark" };
    expect(load({ env: { MON_INTAKE_RANGES: JSON.stringify([rule]) } }).config.intake.ranges).toEqual([rule]);
  });
});
