import { copyFile, mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Code, ConnectError, createClient, createRouterTransport } from "@connectrpc/connect";
import { systemClock } from "@mon/base/node";
import type { Member } from "@mon/cluster";
import { type BrokerConfig, brokerSchema, loadConfig } from "@mon/config";
import { AdminService } from "@mon/proto";
import { fragmentFromSamples } from "@mon/store";
import { pino } from "pino";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { type RedisDeployment, startDeployment } from "../../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../../tools/harness/redis/settings.ts";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../../tools/harness/waiting.ts";
import { createStore } from "../src/create-store.ts";
import type { GraceCluster } from "../src/grace/grace-peers.ts";
import { Migrations } from "../src/migrations.ts";
import { StoreNode } from "../src/store-node.ts";

const hour = 3_600_000;
const day = 24 * hour;
const logger = pino({ level: "silent" });

let temp: TempDirectory;
let redis: RedisDeployment;
let stores = 0;

beforeAll(async () => {
  [temp, redis] = await Promise.all([TempDirectory.create(), startDeployment("standalone")]);
});
afterAll(async () => {
  await redis[Symbol.asyncDispose]();
  await temp[Symbol.asyncDispose]();
});

/** An empty store, and a clock for the brokers that use it. */
class Site {
  readonly name = `store-${stores++}`;
  readonly kind: "level" | "redis";
  readonly members = new Map<string, StoreNode | undefined>();
  aheadMs = 0;
  isSettled = true;
  clockProblem: string | undefined;

  constructor(kind: "level" | "redis") {
    this.kind = kind;
  }

  dataDirOf(nodeId: string): string {
    return join(temp.path, `${this.name}-${nodeId}`);
  }

  configOf(nodeId: string, settings: readonly string[]): BrokerConfig {
    const store = this.kind === "redis" ? [...redisSettings(redis), `store.redis.prefix=${this.name}`] : [];
    const set = [`dataDir=${this.dataDirOf(nodeId)}`, ...store, ...settings];
    return loadConfig(brokerSchema, { set, defaults: { nodeId } }).config;
  }

  get cluster(): GraceCluster {
    const { members } = this;
    return {
      get state() {
        return {
          members: new Map(
            [...members.keys()].map((nodeId) => [nodeId, { nodeId, state: "active" } as Member]),
          ),
        };
      },
      peer(nodeId) {
        const node = members.get(nodeId);
        if (node === undefined) throw new ConnectError("down", Code.Unavailable);
        const transport = createRouterTransport((router) => node.routes(router, { assertMember() {} }));
        return { client: (service) => createClient(service, transport) };
      },
    };
  }

  /** Starts the store of a broker. It is a member of the cluster if `members` names it. */
  async start(nodeId: string, ...settings: string[]) {
    const config = this.configOf(nodeId, settings);
    const nothing = (): void => {};
    const node = new StoreNode({
      config,
      identity: { brokerId: nodeId, version: "0.0.0" },
      created: createStore(config, { now: Date.now, logger, cluster: () => "" }),
      cluster: this.members.has(nodeId) ? this.cluster : undefined,
      migrations: undefined,
      restoreTarget: undefined,
      share: undefined,
      writeTo: async () => {},
      take: async () => [],
      isRefusing: () => false,
      clock: { ...systemClock, now: () => Date.now() + this.aheadMs },
      clockProblem: () => this.clockProblem,
      clockCheck: { isAhead: false, problem: undefined },
      isConfigSettled: () => this.isSettled,
      contentChanged: nothing,
      switched: nothing,
      draining: new AbortController().signal,
      logger,
    });
    await node.open();
    await expect.poll(async () => (await node.store.stats()).unavailable, waiting).toBeUndefined();
    if (this.members.has(nodeId)) this.members.set(nodeId, node);
    node.start();
    const admin = createClient(
      AdminService,
      createRouterTransport((router) => router.service(AdminService, node.retentionService)),
    );
    return {
      node,
      apply: () => admin.applyRetention({}),
      /** Runs a round, which reads and writes the records. @returns what is pending afterwards */
      pending: async (): Promise<string[]> => {
        await admin.applyRetention({ dryRun: true });
        return node.pendingRetentions.map(({ summary }) => summary);
      },
      configure: (...changed: string[]): void => node.prepare(this.configOf(nodeId, changed))(),
      write: async (hostId: string, ...agesDays: number[]): Promise<void> => {
        const samples = [{ name: "t", value: 1 }];
        const fates = await node.store.write(
          agesDays.map((days) => fragmentFromSamples(hostId, Date.now() - days * day, samples)),
        );
        expect(fates).toMatchObject(agesDays.map(() => ({ status: "stored" })));
      },
      blocks: async (): Promise<number> => (await collect(node.store.partitions())).length,
      [Symbol.asyncDispose]: async (): Promise<void> => {
        if (this.members.has(nodeId)) this.members.set(nodeId, undefined);
        await node.stop();
        await node.close();
      },
    };
  }
}

const long = "store.retentionMs=90d";
const short = "store.retentionMs=7d";
const shortened = "the retention is shortened (store.retentionMs from 90d to 7d)";

describe.each(["level", "redis"] as const)("a shorter retention with %s", (kind) => {
  it("waits across restarts, says what it deletes, and is forgotten when the value is restored", async () => {
    const site = new Site(kind);
    {
      await using broker = await site.start("a", long);
      await broker.write("web-1", 60, 30, 10, 1);
      expect(await broker.pending()).toEqual([]);
    }
    let effectiveAtMs: bigint | undefined;
    {
      await using broker = await site.start("a", short);
      expect(broker.node.retentionMs).toBe(90 * day);
      expect(await broker.pending()).toEqual([shortened]);
      expect(broker.node.pendingRetentions[0]!.consequence).toMatch(
        /^about .*B \(75% .* will be deleted at .*Z, in 24 hours$/,
      );
      effectiveAtMs = broker.node.pendingRetentions[0]!.effectiveAtMs;
    }
    site.aheadMs = 23 * hour;
    await using broker = await site.start("a", short);
    await broker.pending();
    expect(broker.node.pendingRetentions).toMatchObject([{ effectiveAtMs }]);
    broker.configure(long);
    site.aheadMs = 25 * hour;
    expect([await broker.pending(), await broker.blocks()]).toEqual([[], 4]);
  });

  it.each(["has passed", "is ended by the operator"])("deletes when the grace period %s", async (end) => {
    const site = new Site(kind);
    await using broker = await site.start("a", long);
    await broker.write("web-1", 60, 1);
    expect(await broker.node.previewRetention(site.configOf("a", [short]))).toMatchObject([
      { summary: shortened, share: 0.5 },
    ]);
    expect(await broker.pending()).toEqual([]);
    broker.configure(short);
    expect([await broker.pending(), broker.node.retentionMs]).toEqual([[shortened], 90 * day]);
    if (end === "has passed") site.aheadMs = day + 1_000;
    else
      expect((await broker.apply()).applied).toMatchObject([
        { share: 0.5, consequence: expect.stringMatching(/deleted now$/) },
      ]);
    expect([await broker.pending(), broker.node.retentionMs]).toEqual([[], 7 * day]);
    await expect.poll(broker.blocks, waiting).toBe(1);
  });

  it("keeps the data of a store that has no record, as an older broker leaves it", async () => {
    const site = new Site(kind);
    {
      const { store } = createStore(site.configOf("a", [long]), { now: Date.now, logger, cluster: () => "" });
      await store.open();
      await expect.poll(async () => (await store.stats()).unavailable, waiting).toBeUndefined();
      await store.write([fragmentFromSamples("web-1", Date.now() - 60 * day, [{ name: "t", value: 1 }])]);
      await store.close();
    }
    await using broker = await site.start("a", short);
    expect(broker.node.retentionMs).toBeGreaterThan(61 * day);
    expect(await broker.pending()).toEqual([
      expect.stringContaining("has older data than its retention allows"),
    ]);
    broker.configure("store.retentionMs=61d");
    expect([await broker.pending(), await broker.blocks()]).toEqual([[], 1]);
  });

  it("holds for a broker that joins during the grace period, and is applied on all brokers by one", async () => {
    const site = new Site(kind);
    site.members.set("a", undefined);
    await using a = await site.start("a", long);
    await a.pending();
    a.configure(short);
    await a.pending();
    site.members.set("b", undefined);
    await using b = await site.start("b", short);
    expect(b.node.copyRetentionMs).toBeGreaterThanOrEqual(90 * day);
    expect([await b.pending(), b.node.retentionMs]).toEqual([[shortened], 90 * day]);
    await b.apply();
    expect([await a.pending(), a.node.retentionMs, b.node.copyRetentionMs]).toEqual([[], 7 * day, 7 * day]);
  });

  it.each([
    ["is applied on a broker that was down when it was applied", "7d", 7],
    ["waits on a broker that returns with a shorter one than was applied", "3d", 90],
  ])("%s", async (_name, configured, keptDays) => {
    const site = new Site(kind);
    site.members.set("a", undefined);
    await using a = await site.start("a", long);
    await a.pending();
    site.members.set("b", undefined);
    {
      await using b = await site.start("b", long);
      await b.pending();
    }
    a.configure(short);
    await a.apply();
    site.isSettled = false;
    await using b = await site.start("b", long);
    site.aheadMs = 60_000;
    b.configure(`store.retentionMs=${configured}`);
    site.isSettled = true;
    await b.pending();
    expect(b.node.retentionMs).toBe(keptDays * day);

    // A later change has its own grace period.
    site.aheadMs = 120_000;
    b.configure(long);
    b.configure(short);
    expect(await b.pending()).toEqual([shortened]);
  });

  it("of one broker is reported by the others", async () => {
    const site = new Site(kind);
    site.members.set("a", undefined).set("b", undefined);
    await using a = await site.start("a", long);
    await using b = await site.start("b", long);
    await b.pending();
    b.configure(short);
    await b.pending();
    expect(await a.pending()).toEqual([`on broker b ${shortened}`]);
    b.configure(long);
    expect([await b.pending(), await a.pending()]).toEqual([[], []]);
  });
});

describe.each(["level", "redis"] as const)("a retention that is not set, with %s", (kind) => {
  const rules =
    'store.retentionRules=[{ hosts: "db-*", retentionMs: 400d }, { hosts: "test-*", retentionMs: 1d }]';
  const daysOf = ({ node }: { node: StoreNode }): number[] =>
    ["web-1", "db-1", "test-1"].map((hostId) => node.retention.of(hostId) / day);

  it("is the recorded one, also for a broker that joins", async () => {
    const site = new Site(kind);
    site.members.set("a", undefined);
    {
      await using broker = await site.start("a", long, rules);
      await broker.write("web-1", 60);
      await broker.pending();
    }
    await using a = await site.start("a");
    site.members.set("b", undefined);
    await using b = await site.start("b");
    expect([await a.pending(), await b.pending()]).toEqual([[], []]);
    site.aheadMs = 2 * day;
    expect([await a.pending(), await b.pending(), await a.blocks()]).toEqual([[], [], 1]);
    expect([daysOf(a), daysOf(b)]).toEqual(Array(2).fill([90, 400, 1]));
  });

  it("returns to the earlier one when a change is rolled back", async () => {
    await using broker = await new Site(kind).start("a");
    await broker.pending();
    broker.configure("store.retentionMs=1d", rules);
    expect(await broker.pending()).toHaveLength(1);
    broker.configure();
    expect([await broker.pending(), daysOf(broker)[0], daysOf(broker)[2]]).toEqual([
      [expect.stringContaining("db-*")],
      7,
      7,
    ]);
  });

  it("is lengthened by that of prometheus.yml, and never shortened", async () => {
    await using broker = await new Site(kind).start("a");
    await broker.pending();
    broker.node.suggestRetention(30 * day);
    broker.node.suggestRetention(2 * day);
    expect([await broker.pending(), broker.node.retentionMs]).toEqual([[], 30 * day]);
  });
});

describe("the grace period", () => {
  it("holds rules and the host retention for a new broker on an existing Redis", async () => {
    const site = new Site("redis");
    {
      const rules = 'store.retentionRules=[{ hosts: "db-*", retentionMs: 30d }]';
      await using old = await site.start("old", rules, "store.redis.hostRetentionMs=90d");
      await old.pending();
    }
    {
      await using broker = await site.start(
        "new",
        short,
        "store.retentionRules=[]",
        "store.redis.hostRetentionMs=30d",
      );
      const { retention } = broker.node;
      expect([retention.of("db-1"), retention.of("web-1"), retention.ofHost("web-1")]).toEqual([
        30 * day,
        7 * day,
        90 * day,
      ]);
      await broker.write("db-1", 20);
      await broker.apply();
    }
    // The first broker's record does not start another grace period.
    await using broker = await site.start("newer", short);
    expect([await broker.pending(), broker.node.retention.of("db-1")]).toEqual([[], 7 * day]);
  });

  it("continues in the store that the data is moved to", async () => {
    const site = new Site("redis");
    const deps = { now: Date.now, logger, cluster: () => "" };
    const level = new Site("level");
    {
      await using broker = await level.start("a", long);
      await broker.write("web-1", 60);
    }
    const create = (config: BrokerConfig) => createStore(config, deps);
    const config = level.configOf("a", [`store.redis.prefix=${site.name}`]);
    const migrations = Migrations.of({ config, create, clock: systemClock, logger });
    await using store = migrations.store;
    await store.open();
    await migrations.created.grace!.read();
    await migrations.start({
      to: `redis://${redis.addresses[0]}`,
      order: "oldest",
      bytesPerSecondMax: undefined,
    });
    await expect.poll(() => migrations.created.redis, waiting).toBeDefined();
    expect(migrations.created.retention.defaultMs).toBe(90 * day);
    expect(await collect(store.partitions())).toHaveLength(1);
    await migrations.stop();
  });

  it("does not end while the configuration may still be rolled back", async () => {
    const site = new Site("level");
    await using broker = await site.start("a", long);
    broker.configure(short);
    site.isSettled = false;
    site.aheadMs = 2 * day;
    broker.configure(short, "limits.labelsMax=8");
    await expect(broker.apply()).rejects.toMatchObject({ code: Code.FailedPrecondition });
    expect(broker.node.retentionMs).toBe(90 * day);
  });

  it("continues from a record of version 1", async () => {
    const site = new Site("level");
    await mkdir(site.dataDirOf("a"));
    const fixture = join(import.meta.dirname, "fixtures/retention-1.json");
    await copyFile(fixture, join(site.dataDirOf("a"), "retention.json"));
    // The record was written at this time, when the retention was shortened from 90 to 7 days.
    site.aheadMs = Date.UTC(2026, 11, 26, 19) - Date.now();
    await using broker = await site.start("a", short);
    expect([await broker.pending(), broker.node.retentionMs]).toEqual([[shortened], 90 * day]);
  });

  it("does not depend on a readable or writable record", async () => {
    const site = new Site("level");
    {
      await using broker = await site.start("a", long);
      await broker.write("web-1", 60, 1);
    }
    await writeFile(join(site.dataDirOf("a"), "retention.json"), '{"version":1,"pol');
    await using broker = await site.start("a", short);
    expect(await broker.pending()).toHaveLength(1);
    await rm(join(site.dataDirOf("a"), "retention.json"));
    await mkdir(join(site.dataDirOf("a"), "retention.json"));
    await broker.apply();
    await expect.poll(broker.blocks, waiting).toBe(1);
  });
});

it("applies selector rules only while the clock is trusted", async () => {
  const site = new Site("level");
  site.members.set("a", undefined);
  await using broker = await site.start("a", "store.retentionRules=[{ match: t, retentionMs: 2d }]");
  const { node } = broker;
  await broker.pending();
  await expect.poll(() => node.retention.expiry, waiting).toBeDefined();
  expect(node.warnings).toEqual([]);
  expect(node.retention.bySeries.of("web-1", { name: "t", labels: [] })).toBe(2 * day);
  site.clockProblem = "this clock is ahead";
  await expect.poll(() => node.retention.expiry, waiting).toBeUndefined();
});

it.each(["level", "redis"] as const)(
  "an unconfirmed change hides what both retentions expire, with %s",
  async (kind) => {
    const site = new Site(kind);
    const keeping = (days: number) => [
      `store.retentionRules=[{ match: t, retentionMs: ${days}d }]`,
      "store.retentionGraceMs=0",
    ];
    await using broker = await site.start("a", ...keeping(2));
    await broker.pending();
    site.isSettled = false;
    const visibleDaysWith = (days: number): number => {
      broker.configure(...keeping(days));
      broker.node.advanceExpiry();
      const cutoffMs = broker.node.retention.expiry?.cutoffOf("web-1", { name: "t", labels: [] }) ?? 0;
      return Math.round((Date.now() - cutoffMs) / day);
    };
    expect([4, 1].map(visibleDaysWith)).toEqual([4, 2]);
    site.isSettled = true;
    expect(visibleDaysWith(1)).toBe(1);
  },
);
