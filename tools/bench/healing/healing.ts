import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import process from "node:process";
import type { HashRing } from "@mon/hashring";
import { LevelStore } from "@mon/level-store";
import { blockMs } from "@mon/store";
import { freePort } from "../../harness/free-port.ts";
import { ringOf } from "../cluster/bench-cluster.ts";
import { LoadProcess } from "../load-process.ts";
import { untilFormed, untilRing } from "../ring.ts";
import { type LogLine, type RunningBroker, startBroker } from "../server.ts";
import type { History, PackedHour } from "./histories.ts";

/** What happened after one of three brokers was killed. */
export interface HealingVisit {
  /** The size of the reports in the cluster, excluding second copies. */
  readonly bytes: number;
  /** The bytes that the two surviving brokers copied from each other. */
  readonly copiedBytes: number;
  /** The time from the start of re-replication to its end. */
  readonly copySeconds: number;
  /** The time from the kill until all data had two copies again. */
  readonly seconds: number;
  /** The rate of live reports meanwhile, and how many of them were not stored at the first attempt. */
  readonly reportsPerSecond: number;
  readonly failed: number;
}

const nodeIds = ["a", "b", "c"] as const;
/** The hosts that report during the healing. */
const hosts = 1_000;
/** The number of partitions that are filled concurrently. */
const partitionsAtATime = 32;
/** How long a broker may be down in this benchmark before the others recreate its copies. */
export const waitedSeconds = 30;
const load = { reports: 100, batchesPerSecond: 10, windowMs: 10_000 } as const;

/**
 * Fills three brokers with past hours, kills one while reports arrive, and measures how the other two recreate its copies.
 *
 * @param bytes - the size of the reports to store, excluding second copies
 */
export async function watchHealing(
  history: History,
  bytes: number,
  progress: (text: string) => void,
): Promise<HealingVisit> {
  await using stack = new AsyncDisposableStack();
  const parent = await mkdtemp(path.join(os.tmpdir(), "mon-healing-"));
  stack.defer(() => rm(parent, { recursive: true, force: true }));
  const brokers = await Promise.all(
    nodeIds.map(async (id) => ({ id, dataDir: path.join(parent, id), peerPort: await freePort() })),
  );
  let copiedBytes = 0;
  const logged = ({ msg, step, bytes: copied }: LogLine): void => {
    if (msg === "did a step of the hand-over" && step === "copied") copiedBytes += Number(copied);
  };
  const start = async (index: number, args: readonly string[] = []): Promise<RunningBroker> => {
    const { id, dataDir, peerPort } = brokers[index]!;
    // Retention is raised, because ten gigabytes cover more than a week for these hosts, and expired data is not copied.
    const settings = ["--set", `cluster.replaceAfterMs=${waitedSeconds}s`, "--set", "store.retentionMs=365d"];
    return await startBroker({
      dataDir,
      logged,
      args: ["--node-id", id, "--peer-port", `${peerPort}`, ...settings, ...args],
    });
  };

  const ring = await formCluster(start, brokers[0]!.peerPort);
  progress(`filling three brokers with ${bytes / 1e9} GB`);
  const stored = await fill(
    brokers.map(({ id, dataDir }) => ({ id, directory: path.join(dataDir, "store") })),
    ring,
    history(bytes, Date.now() - blockMs),
  );

  const running = await Promise.all(nodeIds.map((_, index) => start(index)));
  for (const broker of running) stack.use(broker);
  const [taker, , victim] = running;
  const url = `http://127.0.0.1:${taker!.port}`;
  await untilRing(url, ({ ring: now, pending }) => now?.members.length === 3 && pending === undefined);
  progress("killing one of them");
  copiedBytes = 0;
  await using reporters = new LoadProcess();
  let [taken, failed, isDone] = [0, 0, false];
  const reporting = async (): Promise<void> => {
    while (!isDone) {
      const result = await reporters.run({
        port: taker!.port,
        serverPid: taker!.pid,
        ack: "outcome",
        corpus: "compact",
        hosts,
        reports: load.reports,
        shape: { connections: 2, streams: 4, window: 64 },
        load: { kind: "open", batchesPerSecond: load.batchesPerSecond, warmMs: 0, measureMs: load.windowMs },
      });
      taken += result.reportsTaken;
      failed += result.reportsFailed;
    }
  };
  const reported = reporting();
  // Prevents an unhandled rejection until the promise is awaited below.
  reported.catch(() => {});
  const killedMs = performance.now();
  process.kill(victim!.pid, "SIGKILL");
  const copying = await untilRing(url, ({ pending }) => pending !== undefined);
  const beganMs = performance.now();
  await untilRing(
    url,
    ({ ring: now, pending }) =>
      pending === undefined && now?.epoch !== copying.ring?.epoch && now?.members.length === 2,
  );
  const endedMs = performance.now();
  isDone = true;
  await reported;
  const seconds = (endedMs - killedMs) / 1_000;
  return {
    bytes: stored,
    copiedBytes,
    seconds,
    failed,
    copySeconds: (endedMs - beganMs) / 1_000,
    reportsPerSecond: taken / seconds,
  };
}

/**
 * Forms a cluster of three brokers, and stops them again.
 *
 * @returns their ring
 */
async function formCluster(
  start: (index: number, args: readonly string[]) => Promise<RunningBroker>,
  seedPort: number,
): Promise<HashRing> {
  await using first = await start(0, ["--bootstrap"]);
  await using _second = await start(1, ["--join", `127.0.0.1:${seedPort}`]);
  await using _third = await start(2, ["--join", `127.0.0.1:${seedPort}`]);
  const { ring } = await untilFormed(`http://127.0.0.1:${first.port}`, 3);
  return ringOf(ring);
}

/**
 * Writes packed hours directly into the stores of both their owners.
 *
 * @returns the bytes written, excluding second copies
 */
async function fill(
  members: readonly { readonly id: string; readonly directory: string }[],
  ring: HashRing,
  hours: Generator<PackedHour>,
): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const stores = new Map<string, LevelStore>();
  for (const { id, directory } of members) {
    const store = new LevelStore({ directory, now: Date.now });
    await store.open();
    stack.defer(() => store.close());
    stores.set(id, store);
  }
  let bytes = 0;
  // Concurrent writes share an fsync.
  const lanes = Array.from({ length: partitionsAtATime }, async () => {
    for (const { partition, piece } of hours) {
      bytes += piece.bytes.length;
      const owners = ring.ownersOf(partition.hostId, partition.blockStartMs, 2);
      await Promise.all(owners.map((id) => stores.get(id)!.addPieces(partition, [piece])));
    }
  });
  await Promise.all(lanes);
  await Promise.all([...stores.values()].map((store) => store.pack(Date.now())));
  return bytes;
}
