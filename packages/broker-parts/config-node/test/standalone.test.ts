import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createClient, createRouterTransport } from "@connectrpc/connect";
import { brokerSchema, loadConfig } from "@mon/config";
import { ConfigError } from "@mon/config-file/internal";
import { AdminService } from "@mon/proto";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { ConfigNode } from "../src/config-node.ts";
import { LocalConfig } from "../src/local-config.ts";

const quiet = () => {};
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet, fatal: quiet };

/** A standalone broker's configuration in a directory, with the file `mon.yaml`. It cannot apply 13 labels. */
async function start(directory: string, text?: string) {
  const path = join(directory, "mon.yaml");
  if (text !== undefined) writeFileSync(path, text);
  const broken = new Set<string>();
  const local = new LocalConfig({
    read: () => ({
      set: [`dataDir=${join(directory, "data")}`],
      defaults: { nodeId: "one" },
      file: { path, text: readFileSync(path, "utf8") },
    }),
    load: (input) => loadConfig(brokerSchema, input),
    checkFiles({ config }) {
      const missing = config.hosts.checks.flatMap((check) => (check.kind === "script" ? check.path : []));
      const problems = [...broken, ...missing].map((value) => ({
        path: "a.file",
        value,
        expected: "a file",
        origin: "file" as const,
        source: "here",
      }));
      if (problems.length > 0) throw new ConfigError(problems);
    },
  });
  const broker = { config: local.started.config, nowMs: 1_000_000 };
  const node = new ConfigNode({
    local,
    cluster: undefined,
    log: local.log,
    reconciled() {},
    previewRetention: async () => [],
    logger,
    now: () => broker.nowMs,
    configure({ config }) {
      broker.config = config;
      if (config.limits.labelsMax === 13) throw new Error("bad luck");
    },
  });
  await node.start();
  const admin = createClient(
    AdminService,
    createRouterTransport(({ service }) => service(AdminService, node.service)),
  );
  return Object.assign(broker, {
    node,
    admin,
    broken,
    [Symbol.dispose]: () => node.stop(),
    set: async (set: Record<string, string>, options = {}) =>
      (await admin.changeConfig({ set, options })).outcome!,
    history: async () => (await admin.listConfigVersions({})).versions,
    edit(other: string) {
      writeFileSync(path, other);
      node.reload();
    },
  });
}

it("keeps its versions over a restart, at which keys that need one take effect", async () => {
  await using temp = await TempDirectory.create();
  {
    using broker = await start(temp.path, "");
    const { version, brokers } = await broker.set({
      "store.retentionMs": "2w",
      "store.level.cacheBytes": "1MiB",
    });
    expect(version!.changes[0]).toMatchObject({ key: "store.retentionMs", before: "", after: "14d" });
    expect(brokers).toMatchObject([{ brokerId: "one", version: 1, restartKeys: ["store.level.cacheBytes"] }]);
    expect((await broker.set({ "store.retentionMs": "336h" })).version).toMatchObject({
      version: 0,
      changes: [],
    });
  }
  using broker = await start(temp.path);
  expect(broker.config.store).toMatchObject({
    retentionMs: 14 * 86_400_000,
    level: { cacheBytes: 1_048_576 },
  });
  expect([broker.node.facts.restartKeys, (await broker.history()).length]).toEqual([[], 1]);
  await broker.admin.changeConfig({ unset: ["store.retentionMs"] });
  expect(broker.config.store.retentionMs).toBeUndefined();
});

it("refuses what cannot be set, with a line for each key, and never repeats a secret", async () => {
  await using temp = await TempDirectory.create();
  using broker = await start(temp.path, "");
  const wrong = {
    "limits.labelMax": "1",
    "limits.labelsMax": "0",
    "store.redis.password": "hunter2",
    "cluster.copies": "3",
    "cluster.virtualNodes": "600",
  };
  const { rawMessage } = await broker.set({ ...wrong, "query.timeoutMs": "1s" }).catch((error) => error);
  expect(rawMessage.split("\n")).toEqual([
    expect.stringContaining("did you mean limits.labelsMax?"),
    "limits.labelsMax: expected an integer from 1 to 256, got 0 (cluster)",
    `store.redis.password is each broker's own: change it in ${join(temp.path, "mon.yaml")} and restart the broker`,
    "cluster.copies is for clusters, and this broker is in none",
    "cluster.virtualNodes is read only when a cluster is formed: change it with monctl ring set --virtual-nodes",
  ]);
  await expect(broker.set({ "scaling.minBrokers": "20" })).rejects.toThrow("one: scaling.");
  await expect(broker.set({ "query.timeoutMs": "1s" }, { comment: "x".repeat(501) })).rejects.toThrow(
    "comment: expected",
  );
  await expect(broker.admin.rollBackConfig({ version: 4 })).rejects.toThrow("there is no version 4");
  expect((await broker.set({ "query.timeoutMs": "1s" }, { dryRun: true })).version!.changes).toHaveLength(1);
  expect([await broker.history(), broker.config.query.timeoutMs]).toEqual([[], 30_000]);
});

it("refuses a change that names a missing file, and none for a file that was broken before", async () => {
  await using temp = await TempDirectory.create();
  using broker = await start(temp.path, "");
  broker.broken.add("/old");
  const checks = "[{ hosts: '*', checkId: c, kind: script, path: /new }]";
  await expect(broker.set({ "hosts.checks": checks })).rejects.toThrow(
    /one: a.file: expected a file, got \/new \(here\)$/,
  );
  expect((await broker.set({ "limits.labelsMax": "9" })).version!.version).toBe(1);
});

it("commits the old content again when it cannot apply a version", async () => {
  await using temp = await TempDirectory.create();
  using broker = await start(temp.path, "");
  await broker.set({ "limits.labelsMax": "12" });
  const { rollback, brokers } = await broker.set({ "limits.labelsMax": "13" });
  expect(rollback).toMatchObject({
    version: 3,
    comment: "version 2 rolled back: one could not apply it: bad luck",
  });
  expect([brokers[0]!.version, brokers[0]!.problems, broker.config.limits.labelsMax]).toEqual([3, [], 12]);
});

it("rolls back what is not confirmed in time, also after a restart, and is unsettled until then", async () => {
  await using temp = await TempDirectory.create();
  {
    using broker = await start(temp.path, "");
    await broker.set({ "limits.labelsMax": "8" }, { confirmWithinMs: 60_000n });
    await broker.admin.confirmConfig({});
    expect(broker.node.isSettled).toBe(true);
    await broker.set({ "store.retentionMs": "1h" }, { confirmWithinMs: 60_000n });
    await expect(broker.set({ "limits.labelsMax": "9" })).rejects.toThrow("monctl config rollback 1");
  }
  using broker = await start(temp.path);
  expect([broker.node.isSettled, broker.node.facts.unconfirmed]).toEqual([
    false,
    { version: 2, leftMs: 60_000 },
  ]);
  broker.nowMs += 60_000;
  await expect.poll(() => broker.node.isSettled).toBe(true);
  expect([broker.config.store.retentionMs, broker.config.limits.labelsMax]).toEqual([undefined, 8]);
  await expect(broker.admin.confirmConfig({})).rejects.toThrow(
    "version 2 rolled back: it was not confirmed in time",
  );
});

it("follows its file as ever: a changed key is a version, ends what was set, and can be rolled back", async () => {
  await using temp = await TempDirectory.create();
  {
    using broker = await start(temp.path, "limits.labelsMax: 10");
    await broker.set({ "limits.labelsMax": "20", "query.timeoutMs": "1s" });
    expect(broker.node.facts.overridden).toMatchObject([
      { key: "limits.labelsMax", value: "10", inForce: "20" },
    ]);
    broker.edit("limits.labelsMax: 30");
    await expect.poll(() => broker.config.limits.labelsMax).toBe(30);
    expect((await broker.history())[0]).toMatchObject({
      author: "file",
      changes: [{ before: "20", after: "30" }],
    });
  }
  using broker = await start(temp.path, "limits.labelsMax: 40\nquery.timeoutMs: 2s");
  await expect
    .poll(() => [broker.config.limits.labelsMax, broker.config.query.timeoutMs])
    .toEqual([40, 2_000]);
  await broker.admin.rollBackConfig({ version: 2 });
  expect([broker.config.limits.labelsMax, broker.config.query.timeoutMs]).toEqual([30, 1_000]);
});

it("keeps what it has while its file is invalid or cannot be applied, and says so", async () => {
  await using temp = await TempDirectory.create();
  using broker = await start(temp.path, "limits.labelsMax: 10");
  for (const [labels, problem] of [
    ["many", "expected an integer"],
    ["13", "bad luck"],
  ] as const) {
    broker.edit(`limits.labelsMax: ${labels}`);
    expect([broker.config.limits.labelsMax, broker.node.facts.problems]).toEqual([
      10,
      [expect.stringContaining(problem)],
    ]);
  }
  broker.edit("limits.labelsMax: 11");
  expect([broker.config.limits.labelsMax, broker.node.facts.problems]).toEqual([11, []]);
});

it("starts without saved keys that no longer fit its file, so that they can be corrected", async () => {
  await using temp = await TempDirectory.create();
  {
    using broker = await start(temp.path, "");
    await broker.set({ "limits.connectionBytesInFlightMax": "5MiB", "store.retentionMs": "30d" });
  }
  using broker = await start(temp.path, "limits.messageBytesMax: 6MiB");
  expect([broker.config.store.retentionMs, broker.node.isSettled]).toEqual([30 * 86_400_000, false]);
  expect(broker.node.facts.problems).toEqual([
    expect.stringMatching(/^cannot apply version \d: limits.connectionBytes/),
  ]);
  await broker.admin.changeConfig({ unset: ["limits.connectionBytesInFlightMax"] });
  expect([broker.node.facts.problems, broker.node.isSettled]).toEqual([[], true]);
});

it("does not start with a damaged file of versions, and changes nothing when it cannot write one", async () => {
  await using temp = await TempDirectory.create();
  const file = join(temp.path, "data", "config.json");
  mkdirSync(`${file}.pending`, { recursive: true });
  {
    using broker = await start(temp.path, "");
    await expect(broker.set({ "limits.labelsMax": "8" })).rejects.toThrow(`could not write ${file}`);
    expect([await broker.history(), broker.config.limits.labelsMax]).toEqual([[], 128]);
  }
  writeFileSync(file, '{"format":1,');
  await expect(start(temp.path)).rejects.toThrow(`cannot read ${file}`);
});

const editsOf = async ({ admin }: Awaited<ReturnType<typeof start>>) =>
  (await admin.listConfigVersions({ withFileEdits: true })).fileEdits.map(({ changes }) =>
    changes.map(({ key, before, after }) => [key, before, after]),
  );

it("lists edits of its file, also those made while it was stopped, without secrets", async () => {
  await using temp = await TempDirectory.create();
  const file = (labelsMax: number, secret: string): string =>
    JSON.stringify({
      limits: { labelsMax },
      access: { adminToken: `mon_0123456789abcdef_${secret.repeat(43)}` },
    });
  {
    using broker = await start(temp.path, file(20, "x"));
    broker.edit(file(21, "x"));
    broker.edit(`# A comment changes no key.\n${file(21, "x")}`);
    broker.edit(file(13, "x"));
  }
  using broker = await start(temp.path, file(21, "y"));
  expect(await editsOf(broker)).toEqual([
    [["access.adminToken", "<redacted>", "<redacted>"]],
    [["limits.labelsMax", "20", "21"]],
  ]);
  expect(readFileSync(join(temp.path, "data/config-edits.json"), "utf8")).not.toMatch(/x{43}|y{43}/);

  // From now on an edit of this key becomes a version, and is not listed twice.
  await broker.set({ "limits.labelsMax": "30" });
  broker.edit(file(22, "y"));
  expect(await editsOf(broker)).toHaveLength(2);
});

const storedEdits = readFileSync(new URL("fixtures/formats/config-edits-1.json", import.meta.url), "utf8");

it.each([
  ["reads its edits in format 1", storedEdits, [[["limits.labelsMax", "20", "21"]]]],
  ["starts without edits that are truncated", storedEdits.slice(0, 50), []],
  ["starts without edits that are malformed", storedEdits.replace('"20"', "null"), []],
])("%s", async (_name, content, expected) => {
  await using temp = await TempDirectory.create();
  mkdirSync(join(temp.path, "data"));
  writeFileSync(join(temp.path, "data/config-edits.json"), content);
  using broker = await start(temp.path, "limits: { labelsMax: 21 }");
  expect(await editsOf(broker)).toEqual(expected);
});
