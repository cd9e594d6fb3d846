/**
 * Measures the cost of an entry and the restart time as the log of `@mon/raft-level` grows. It uses a single member, so that
 * the disk is what is measured. It prints one JSON line for each result.
 *
 *     node --conditions=@mon/source tools/bench/raft/log-growth.ts --directory DIR [--entries 1000000]
 */
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type Entry, type FSM, MemoryNetwork, RaftNode } from "@mon/raft";
import { systemClock as clock } from "@mon/raft-connect";
import { LevelStorage } from "@mon/raft-level";

const dataBytes = 256;
const proposers = 1_024;
/** The number of keys in the state machine, and therefore of values in its snapshot. */
const keyCount = 10_000;

const { values } = parseArgs({
  options: { directory: { type: "string" }, entries: { type: "string", default: "1000000" } },
});
if (values.directory === undefined) throw new TypeError("expected --directory");
const directory = path.join(values.directory, "log");
const most = Number(values.entries);

/** A restarted member applies a million entries before its first proposal, which takes a while on a busy machine. */
const proposalTimeoutMs = 300_000;

/** A state machine that stores each entry under the key in its first two bytes. */
class Values implements FSM<number> {
  readonly #values = new Map<number, Uint8Array>();

  apply(entries: readonly Entry[]): number[] {
    return entries.map(({ data }) => this.#set(data));
  }

  snapshot(): { chunks: () => Iterable<Uint8Array> } {
    const all = [...this.#values.values()];
    return { chunks: () => all };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    const bytes = Buffer.concat(parts);
    this.#values.clear();
    for (let at = 0; at < bytes.length; at += dataBytes) this.#set(bytes.subarray(at, at + dataBytes));
  }

  /** @returns the number of stored values */
  #set(data: Uint8Array): number {
    // The empty entry with which `restart` checks readiness is skipped.
    if (data.length === dataBytes) this.#values.set(data[0]! + data[1]! * 256, data);
    return this.#values.size;
  }
}

let storage: LevelStorage;

function open(): RaftNode<number> {
  storage = new LevelStorage({ directory });
  const { log, snapshots, stable } = storage;
  return new RaftNode<number>(
    {
      id: "a",
      clusterId: "bench",
      bootstrap: { voters: ["a"] },
      snapshotEveryEntries: 0,
      proposalTimeoutMs,
    },
    {
      log,
      snapshots,
      stable,
      clock,
      fsm: new Values(),
      transport: new MemoryNetwork(clock).transport("a"),
      random: { next: Math.random },
    },
  );
}

/** Starts a member. `readyMs` is the time until it has applied its whole log and committed a new entry. */
async function restart(): Promise<{ node: RaftNode<number>; openMs: number; readyMs: number }> {
  const node = open();
  const elected = new Promise<void>((resolve) => {
    node.on("roleChanged", ({ role }) => {
      if (role === "leader") resolve();
    });
  });
  const beganMs = performance.now();
  await node.start();
  const openMs = performance.now() - beganMs;
  await elected;
  await node.propose(new Uint8Array());
  return { node, openMs, readyMs: performance.now() - beganMs };
}

async function fill(node: RaftNode<number>, from: number, to: number): Promise<void> {
  let next = from;
  const proposer = async (): Promise<void> => {
    while (next < to) {
      const data = new Uint8Array(dataBytes);
      const key = next++ % keyCount;
      data[0] = key & 255;
      data[1] = (key >> 8) & 255;
      await node.propose(data);
    }
  };
  await Promise.all(Array.from({ length: proposers }, proposer));
}

let { node } = await restart();
let filled = 0;
for (let entries = 1_000; entries <= most; entries *= 10) {
  // Only the second half of each stage is measured. The first stage is too short for that, and is measured whole.
  const from = entries === 1_000 ? 0 : entries / 2;
  await fill(node, filled, from);
  const cpu = process.cpuUsage();
  const beganMs = performance.now();
  await fill(node, from, entries);
  const { user, system } = process.cpuUsage(cpu);
  filled = entries;
  print("growth", {
    entries,
    cpuUs: (user + system) / (entries - from),
    perSecond: (1_000 * (entries - from)) / (performance.now() - beganMs),
  });
}
await node.stop();

let restarted = await restart();
({ node } = restarted);
print("restart", { entries: filled, snapshot: false, openMs: restarted.openMs, readyMs: restarted.readyMs });
await node.snapshot();
// Waits until compacted entries are deleted, because the restart would otherwise read them again, as after a crash.
while (storage!.log.stats.sweptEntries < node.status().base.index) await delay(20);
await node.stop();

restarted = await restart();
({ node } = restarted);
print("restart", { entries: filled, snapshot: true, openMs: restarted.openMs, readyMs: restarted.readyMs });
await node.stop();

function print(kind: string, figures: object): void {
  console.log(JSON.stringify({ kind, ...figures }));
}
