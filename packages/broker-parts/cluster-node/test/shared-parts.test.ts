import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { RaftError } from "@mon/raft";
import {
  adoptOwnFiles,
  sharedParts as allParts,
  backupOf,
  decodeHosts,
  externalLabelsPart,
  LocalLog,
  labelChangePart,
  type SharedLog,
  UnusedFiles,
} from "@mon/shared-state";
import { describe, expect, it, vi } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { TestCluster } from "../../../../tools/harness/test-cluster.ts";
import { waiting } from "../../../../tools/harness/waiting.ts";

/** The change of labels is one value, and not a collection of named items. */
const sharedParts = allParts.filter(({ number }) => number !== labelChangePart.number);
type Part = (typeof sharedParts)[number];

const atMs = Date.now();
const deps = {
  nodeId: "a",
  now: () => atMs,
  logger: { info() {}, warn() {} },
  requireVersion: async () => {},
};
const first = "aaaaaaaaaaaaaaaa";
const second = "bbbbbbbbbbbbbbbb";

/** For each part, commands that give each of its collections an item with this name, and what a joining broker does with them. */
const examples: Record<string, { commands: (name: string) => unknown[]; onJoin: Part["onJoin"] }> = {
  "tokens.json": {
    onJoin: "ignore",
    commands: (id) =>
      [
        { id, role: "admin" },
        { id: `0${id.slice(1)}`, role: "reader", isOperator: true },
      ].map((token) => ({
        kind: "addToken",
        atMs,
        secretHash: id.repeat(4),
        hostPattern: "*",
        note: "",
        ...token,
      })),
  },
  "hosts.jsonl": {
    onJoin: "adopt",
    commands: (key) => [
      {
        atMs,
        forget: [],
        put: decodeHosts(
          `[1,0,[["${key}","${key}",[],[],[["report",1000]],null,"registered",1,"",0,null]],[]]`,
        ),
      },
    ],
  },
  "alerts.json": {
    onJoin: "offer",
    commands(name) {
      const by = { createdBy: "root", comment: "维修" };
      const matchers = [{ label: "job", type: "=", value: "db" }];
      return [
        { type: "putRules", name, text: "groups: []" },
        {
          type: "putSilence",
          silence: { id: name, matchers, startsAtMs: atMs, endsAtMs: atMs + 3_600_000, ...by },
        },
        { type: "acknowledge", alerts: [{ fingerprint: name, activeAtMs: 1 }], ...by },
      ].map((change) => ({ atMs, change }));
    },
  },
  "config.json": {
    onJoin: "ignore",
    commands: (id) => [
      {
        type: "commit",
        base: 0,
        isRollback: false,
        draft: { id, atMs, author: "", comment: "", settings: { "ha.replicaLabel": id }, changes: [] },
      },
    ],
  },
  "boards.json": {
    onJoin: "offer",
    commands: (name) => [
      { atMs, change: { type: "create", content: { name, charts: [{ title: "", query: "up" }] } } },
    ],
  },
  "external-labels.json": { onJoin: "ignore", commands: (name) => [{ labels: [["site", name]] }] },
  "ha-elections.json": {
    onJoin: "ignore",
    commands: (group) => [[{ group, replica: "0", fromMs: 1, newestMs: 2, writtenAtMs: atMs }]],
  },
};

const logIn = (directory: string) => new LocalLog((name) => join(directory, name));
const memoryLog = () => new LocalLog(() => undefined);
const documents = (log: SharedLog, part: Part) =>
  part.collections.map((each) => each.save(log.open(part).state, atMs));

async function filled(log: LocalLog, parts: readonly Part[], name = first): Promise<LocalLog> {
  for (const part of parts)
    for (const command of examples[part.file.name]!.commands(name)) await log.open(part).propose(command);
  return log;
}

/** Expects each collection to have the items of exactly these examples. */
function expectItems(log: SharedLog, part: Part, names: string[]): void {
  for (const document of documents(log, part))
    expect(
      [first, second].filter((name) => document?.includes(name)),
      part.file.name,
    ).toEqual(names);
}

describe.each(sharedParts.map((part) => [part.file.name, part] as const))("the part in %s", (name, part) => {
  it("survives a restart", async () => {
    await using temp = await TempDirectory.create();
    const log = await filled(logIn(join(temp.path, "data")), [part]);
    expectItems(log, part, [first]);
    const parsed = (from: SharedLog) => documents(from, part).map((text) => JSON.parse(text!));
    expect(parsed(logIn(join(temp.path, "data")))).toEqual(parsed(log));
  });

  it("applies no command that it could not write", async () => {
    await using temp = await TempDirectory.create();
    const obstacle = join(temp.path, `${name}.pending`);
    mkdirSync(obstacle);
    const log = logIn(temp.path);
    await expect(filled(log, [part])).rejects.toThrow(`could not write ${join(temp.path, name)}`);
    expectItems(log, part, []);
    rmSync(obstacle, { recursive: true });
    await filled(log, [part], second);
    expectItems(logIn(temp.path), part, [second]);
  });

  it.each([
    ["is cut short", (text: string) => text.slice(0, -3)],
    ["is zeroed", (text: string) => "\0".repeat(text.length)],
    ["has other JSON", () => '{"version":1,"format":1}\n'],
    ["has a newer format", (text: string) => text.replace("1", "99")],
  ])("keeps and names a file that %s", async (_, harm) => {
    await using temp = await TempDirectory.create();
    const path = join(temp.path, name);
    await filled(logIn(temp.path), [part]);
    const whole = readFileSync(path, "utf8");
    writeFileSync(path, harm(whole));
    if (["tokens.json", "config.json"].includes(name)) {
      expect(() => logIn(temp.path).open(part)).toThrow(`cannot read ${path}`);
      expect(readFileSync(path, "utf8")).toBe(harm(whole));
      return;
    }
    await filled(logIn(temp.path), [part], second);
    const kept = `${path}.damaged`;
    expect(readFileSync(kept, "utf8")).toBe(harm(whole));

    const log = logIn(temp.path);
    const unused = new UnusedFiles({ ...deps, local: log, log });
    const request = { dryRun: false, without: [] };
    expect(await unused.adopt(request)).toEqual({ items: [], problems: [expect.stringContaining(kept)] });
    expect(unused.files).toMatchObject([{ path: kept, damage: expect.any(String) }]);
    expect(unused.omissions).toHaveLength(name === "ha-elections.json" ? 0 : 1);
    writeFileSync(kept, whole);
    await unused.adopt(request);
    // A cluster has only one set of external labels.
    expectItems(logIn(temp.path), part, name === "external-labels.json" ? [second] : [first, second]);
    expect(unused.files).toEqual([]);
  });

  it("is restored from its documents, once", async () => {
    const saved = documents(await filled(memoryLog(), [part]), part);
    const target = memoryLog();
    for (const [index, collection] of part.collections.entries()) {
      const backup = backupOf(collection, target.open(part), deps.now);
      const restore = (dryRun: boolean, text = saved[index]!) =>
        backup.restore(text, { dryRun, withTokens: true });
      await expect(restore(false, "null")).rejects.toThrow("[invalid_argument]");
      const missing = await restore(true);
      expect(backup.save()).toBeUndefined();
      expect([await restore(false), await restore(false), backup.save()]).toEqual([missing, 0, saved[index]]);
    }
  });

  it("is adopted whole after a failure at any command, and only once", async () => {
    await using temp = await TempDirectory.create();
    const saved = documents(await filled(logIn(temp.path), [part]), part);
    const log = memoryLog();
    const target = log.open(part);
    const propose = target.propose.bind(target);
    target.propose = async (command) => {
      await propose(command);
      throw new RaftError("RAFT_STOPPED", "crashed");
    };
    const adopt = (into: SharedLog) =>
      adoptOwnFiles("forming", { ...deps, local: logIn(temp.path), log: into });
    for (const _ of examples[name]!.commands(first)) await expect(adopt(log)).rejects.toThrow("crashed");
    await adopt(log);
    expect(documents(log, part)).toEqual(saved);
    // Only its identity keeps a founder from adopting the files that it still needs.
    const emptied = memoryLog();
    await adopt(emptied);
    expectItems(emptied, part, part.file.essential === undefined ? [] : [first]);
  });
});

it("says that an interrupted adoption has added items, and lists those as existing", async () => {
  await using temp = await TempDirectory.create();
  const alerts = sharedParts.find(({ file }) => file.name === "alerts.json")!;
  const local = await filled(await filled(logIn(temp.path), [alerts]), [alerts], second);
  const log = memoryLog();
  const target = log.open(alerts);
  const propose = target.propose.bind(target);
  vi.spyOn(target, "propose")
    .mockImplementationOnce(propose)
    .mockRejectedValue(new RaftError("RAFT_STOPPED", "crashed"));
  const unused = new UnusedFiles({ ...deps, local, log });
  await expect(unused.adopt({ dryRun: false, without: [] })).rejects.toThrow(
    /unavailable.*repeat the command/,
  );
  const { items } = await unused.adopt({ dryRun: true, without: ["silences"] });
  expect(items[0]).toMatchObject({
    existing: [expect.stringContaining(first)],
    leftOut: [expect.stringContaining(second)],
  });
});

it("keeps the first change of labels, also after a restart and in a new cluster", async () => {
  await using cluster = await TestCluster.create("shared");
  const change = { sinceMs: atMs, hasClassicHistograms: true };
  const part = logIn(cluster.dataDirOf("a")).open(labelChangePart);
  await part.propose(change);
  await part.propose({ sinceMs: 0, hasClassicHistograms: false });
  expect(logIn(cluster.dataDirOf("a")).open(labelChangePart).state).toEqual(change);
  const agreed = (await cluster.start("a")).consensus.sharedLog.open(labelChangePart);
  await agreed.propose({ sinceMs: 0, hasClassicHistograms: false });
  expect(agreed.state).toEqual(change);
});

it("reads the change of labels in version 1", () => {
  const text = readFileSync(join(import.meta.dirname, "fixtures/label-change-1.json"), "utf8");
  expect(labelChangePart.file.decode(text, () => {})).toEqual({
    sinceMs: 1_800_000_000_000,
    hasClassicHistograms: true,
  });
});

it("reads the external labels in version 1", () => {
  const text = readFileSync(join(import.meta.dirname, "fixtures/external-labels-1.json"), "utf8");
  expect(externalLabelsPart.file.decode(text, () => {})).toEqual({ labels: [["site", "eu"]] });
});

it("restores the classic form of histograms with the samples, but not the timestamp of the change", async () => {
  const [source, target] = [memoryLog().open(labelChangePart), memoryLog().open(labelChangePart)];
  await source.propose({ sinceMs: atMs, hasClassicHistograms: true });
  await target.propose({ sinceMs: 0, hasClassicHistograms: false });
  const collection = labelChangePart.collections.find(({ restoredWith }) => restoredWith === "samples")!;
  const saved = backupOf(collection, source, deps.now).save()!;
  await backupOf(collection, target, deps.now).restore(saved, { dryRun: false });
  expect(target.state).toEqual({ sinceMs: 0, hasClassicHistograms: true });
});

describe("brokers that were standalone", () => {
  async function start(cluster: TestCluster, nodeId: string, name: string) {
    const local = await filled(logIn(cluster.dataDirOf(nodeId)), sharedParts, name);
    // The founder's configured token admits the second broker. It is revoked in the cluster, which then has only adopted tokens.
    const args = [`access.adminToken=mon_${"c".repeat(16)}_${"c".repeat(43)}`];
    const node = await cluster.start(nodeId, { args });
    if (nodeId === "a") await node.consensus.propose({ kind: "revokeToken", id: "c".repeat(16), atMs });
    return { local, log: node.consensus.sharedLog };
  }

  it("bring every part when they form a cluster, and only hosts when they join, until an admin adopts more", async () => {
    await using cluster = await TestCluster.create("shared");
    const founder = await start(cluster, "a", first);
    for (const part of sharedParts)
      expect(documents(founder.log, part)).toEqual(documents(founder.local, part));

    const { local, log } = await start(cluster, "b", second);
    const expectAdopted = (adopted: string[]) => {
      for (const part of sharedParts)
        expectItems(
          log,
          part,
          adopted.includes(examples[part.file.name]!.onJoin) ? [first, second] : [first],
        );
    };
    await vi.waitFor(() => expect(existsSync(local.pathOf("hosts.jsonl")!)).toBe(false), waiting);
    const unused = new UnusedFiles({ ...deps, local, log });
    const preview = await unused.adopt({ dryRun: true, without: ["silences"] });
    expect(
      preview.items.map(({ kind, added, leftOut }) => `${kind} ${added.length} ${leftOut.length}`),
    ).toEqual(["silences 0 1", "rules 1 0", "acknowledgements 1 0", "boards 1 0"]);
    expectAdopted(["adopt"]);
    await unused.adopt({ dryRun: false, without: [] });
    expectAdopted(["adopt", "offer"]);
    expect(unused.files).toEqual([]);
  });
});
