import { readFileSync } from "node:fs";
import { ClusterFsm } from "@mon/cluster";
import type { Entry, FSM, FsmSnapshot } from "@mon/raft";
import { LevelLogStore } from "@mon/raft-level/internal";
import { boardsPart, type PartOutcome, type ReplicatedPart, replicatedParts } from "@mon/shared-state";
import { describe, expect, it, vi } from "vitest";
import { TestCluster } from "../../../../tools/harness/test-cluster.ts";
import { waiting } from "../../../../tools/harness/waiting.ts";
import { Agreement } from "../src/agreement/agreement.ts";
import { Heartbeats } from "../src/members/heartbeats.ts";

/** Notes that members agree on. */
class Notes implements FSM<PartOutcome> {
  texts: readonly string[] = [];
  readonly #changed: (added: string | undefined) => void;

  constructor(changed: (added: string | undefined) => void) {
    this.#changed = changed;
  }

  apply(entries: readonly Entry[]): readonly PartOutcome[] {
    return entries.map(({ data }) => {
      const text = Buffer.from(data).toString();
      if (this.texts.includes(text)) return { ok: false, reason: `${text} is noted already` };
      this.texts = [...this.texts, text];
      this.#changed(text);
      return { ok: true };
    });
  }

  snapshot(): FsmSnapshot {
    const bytes = Buffer.from(JSON.stringify(this.texts));
    return { chunks: () => [bytes] };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const bytes = await joined(chunks);
    this.texts = bytes.length === 0 ? [] : JSON.parse(bytes.toString());
    this.#changed(undefined);
  }

  hash(): string {
    return this.texts.join();
  }
}

/** What brokers without the notes know. */
const { knownVersion } = new Agreement();

/** A part that came with the next version of commands. */
const notes: ReplicatedPart<Notes, string, string> = {
  number: replicatedParts.length + 1,
  since: knownVersion + 1,
  create: (changed) => new Notes(changed),
  encode: (text) => Buffer.from(text),
};
const parts = [...replicatedParts, notes];

async function snapshotOf(agreement: Agreement): Promise<Buffer> {
  return await joined((await agreement.snapshot()).chunks());
}

async function joined(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return Buffer.concat(all);
}

async function* chunksOf(bytes: Uint8Array): AsyncGenerator<Uint8Array, void> {
  yield bytes;
}

describe("a part that came later", { timeout: 300_000 }, () => {
  it("is in no snapshot or fingerprint before the members have agreed on it", async () => {
    const [older, newer] = [new Agreement(), new Agreement(parts)];
    expect(newer.hash()).toBe(older.hash());
    expect(await snapshotOf(newer)).toEqual(await snapshotOf(older));
    await newer.replaceCluster({ ...newer.cluster.state, commandVersion: notes.since });
    expect(newer.hash()).not.toBe(older.hash());
    const snapshot = await snapshotOf(newer);
    const restored = new Agreement(parts);
    await restored.restore(chunksOf(snapshot));
    expect(restored.hash()).toBe(newer.hash());
    await expect(older.restore(chunksOf(snapshot))).rejects.toThrow(RangeError);
  });

  it("is not written to while a member does not know it, and is once that member was upgraded", async () => {
    await using cluster = await TestCluster.create("shared");
    const older = await cluster.start("b");
    const a = await cluster.start("a", { parts });
    const upgraded = { parts, peerPort: older.peerPort };
    const versionOf = () => a.state.commandVersion;
    await vi.waitFor(
      () => expect([versionOf(), a.state.ring.members.length]).toEqual([knownVersion, 2]),
      waiting,
    );
    const own = a.consensus.part(notes);
    await expect(own.propose("one")).rejects.toThrow("upgrade b (0.1.0) first");
    await vi.waitFor(() => expect(older.consensus.stateHash()).toBe(a.consensus.stateHash()), waiting);

    await older.stop();
    const b = await cluster.start("b", upgraded);
    const changes: (string | undefined)[] = [];
    b.consensus.part(notes).subscribe((added) => changes.push(added));
    // First it is called for all that there is.
    await vi.waitFor(() => expect([versionOf(), changes]).toEqual([notes.since, [undefined]]), waiting);
    await own.propose("one");
    await expect(b.consensus.part(notes).propose("one")).rejects.toThrow("one is noted already");
    await vi.waitFor(() => expect(b.consensus.part(notes).machine.texts).toEqual(["one"]), waiting);
    expect(changes).toEqual([undefined, "one"]);
    expect(b.consensus.stateHash()).toBe(a.consensus.stateHash());

    await expect(cluster.start("c")).rejects.toThrow(
      "c runs 0.1.0, which does not know what the other brokers have agreed on",
    );
    await b.stop();
    const again = await cluster.start("b", upgraded);
    await vi.waitFor(() => expect(again.consensus.part(notes).machine.texts).toEqual(["one"]), waiting);
    expect(cluster.failures).toEqual([]);
  });
});

it("after a restart, subscribers start with all acknowledged commands, although the stored commit index is older", async () => {
  await using cluster = await TestCluster.create("shared");
  const before = await cluster.start("a", { parts });
  await vi.waitFor(() => before.consensus.part(notes).propose("one"), waiting);
  await before.consensus.part(notes).propose("two");
  await before.stop();

  // The new leader's first entry takes longer than a heartbeat to reach the disk.
  const { append } = LevelLogStore.prototype;
  using appends = vi.spyOn(LevelLogStore.prototype, "append");
  using beats = vi.spyOn(Heartbeats.prototype, "beat");
  appends.mockImplementation(async function (this: LevelLogStore, batch) {
    const count = beats.mock.calls.length;
    if (batch.entries.length > 0) {
      appends.mockRestore();
      await vi.waitUntil(() => beats.mock.calls.length > count, waiting);
    }
    await append.call(this, batch);
  });
  const starting = cluster.start("a", { parts });
  await vi.waitUntil(() => cluster.nodes.get("a") !== before, { ...waiting, interval: 1 });
  const part = cluster.nodes.get("a")!.consensus.part(notes);
  const first = new Promise((resolve) => part.subscribe(() => resolve(part.machine.texts)));
  await starting;
  expect(await first).toEqual(["one", "two"]);
});

describe("boards", { timeout: 300_000 }, () => {
  it("accept one of two concurrent updates", async () => {
    await using cluster = await TestCluster.create("shared");
    const [a, b] = [await cluster.start("a"), await cluster.start("b")].map(({ consensus }) =>
      consensus.sharedLog.open(boardsPart),
    );
    const create = { atMs: 1, change: { type: "create", content: { name: "Shop", charts: [] } } } as const;
    await a!.propose(create);
    await b!.catchUp();
    expect(b!.state.boards).toMatchObject([{ name: "Shop", revision: 1 }]);
    const results = await Promise.allSettled(
      [a!, b!].map((boards, index) => {
        const content = { name: "Shop", charts: [{ title: "", query: `vector(${index})` }] };
        return boards.propose({ atMs: 2, change: { type: "update", name: "Shop", revision: 1, content } });
      }),
    );
    expect(
      results.flatMap((result) => (result.status === "rejected" ? [result.reason.message] : [])),
    ).toEqual([expect.stringContaining('the board "Shop" has revision 2, not 1')]);
    await Promise.all([a!.catchUp(), b!.catchUp()]);
    expect(b!.state).toEqual(a!.state);

    // The member sees the state of a stored cluster whose command version has yet to be raised.
    const stored = { ...cluster.nodes.get("b")!.state, commandVersion: 13 };
    const state = vi.spyOn(ClusterFsm.prototype, "state", "get").mockReturnValue(stored);
    const refused = b!.propose({ atMs: 3, change: { type: "delete", name: "Shop", revision: 2 } });
    state.mockRestore();
    await expect(refused).rejects.toThrow("try again in a few seconds");
    expect(cluster.failures).toEqual([]);
  });
});

// A broker wrote these while it went from version 7 to 8, and then created, updated and deleted boards.
describe("what version 8 of the commands stored", () => {
  const fixture = (name: string): Buffer =>
    readFileSync(new URL(`fixtures/released/${name}`, import.meta.url));
  /** Each line has the fingerprint after an entry, and the entry in base64. */
  const log = fixture("commands-8.log")
    .toString()
    .trimEnd()
    .split("\n")
    .map((line) => line.split(" "));

  function expectLastState(agreement: Agreement): void {
    expect([agreement.cluster.state.commandVersion, agreement.hash()]).toEqual([8, log.at(-1)![0]]);
    expect(agreement.machineOf(boardsPart).state.boards).toEqual([
      { name: "Shop", revision: 3, updatedAtMs: 3, charts: [{ title: "负载", query: 'load1{region="eu"}' }] },
    ]);
  }

  it("is replayed from the log with the same fingerprints", async () => {
    const agreement = new Agreement();
    for (const [i, [hash, entry]] of log.entries()) {
      const data = Buffer.from(entry!, "base64");
      await agreement.apply([{ index: i + 1, term: 1, type: "command", data, timestampMs: 0 }]);
      expect([i, agreement.hash()]).toEqual([i, hash]);
    }
    expectLastState(agreement);
  });

  it("is restored from the snapshot", async () => {
    const agreement = new Agreement();
    await agreement.restoreBytes(fixture("snapshot-8.bin"));
    expectLastState(agreement);
  });
});
