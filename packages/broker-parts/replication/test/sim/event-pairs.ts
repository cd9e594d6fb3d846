import { sleep } from "@mon/base/internal";
import { blockMs, type Fragment } from "@mon/store";
import { createBackup, restoreBackup, verifyBackup } from "@mon/store/backup";
import type { Loss } from "@mon/store/internal";
import { overlaps, readBackup } from "@mon/store/internal";
import { collect } from "../../../../../tools/harness/collect.ts";
import type { FaultyStore } from "./faulty-store.ts";
import { nameOf } from "./sim-store.ts";
import { epochMs, type ScriptedEvent, Simulation } from "./simulation.ts";

export const events = [
  "dead broker",
  "damaged segment",
  "missing segment",
  "full disk",
  "delete",
  "join",
  "removal",
  "backup",
  "restore",
] as const;
export type EventName = (typeof events)[number];

export interface PairOptions {
  readonly seed: number;
  /** The first event hits the broker "b", and the second "c". */
  readonly pair: readonly [EventName, EventName];
  readonly gapMs: number;
  readonly copies: number;
  /** Whether clients pause during the events. Damage is then found late, and the first backup is newer than every write. */
  readonly isQuiet: boolean;
  /** Whether the first backup is restored after both events. */
  readonly restoresAfterwards?: boolean;
}

export interface PairResult {
  readonly violations: readonly string[];
  /** The acknowledged samples that no running broker has in the end. */
  readonly lost: number;
  /** The reasons of the records that are still open. */
  readonly recorded: readonly string[];
}

const firstAtMs = 3_000;
/** The partitions that a lost segment had start in this range, which is about half of the data. */
const segment = { startMs: epochMs - 4 * blockMs, endMs: epochMs - 2 * blockMs - 1 };

/** Runs two events on a cluster of four, and checks P5: every read and every backup is complete, or says what it lacks. */
export class PairRun {
  readonly #simulation: Simulation;
  /** The files of the last backup, one for each broker. */
  #files: Uint8Array[][] = [];

  constructor({ seed, pair, gapMs, copies, isQuiet, restoresAfterwards }: PairOptions) {
    const endMs = firstAtMs + gapMs + 3_000;
    const script: ScriptedEvent[] = [
      {
        atMs: firstAtMs - 400,
        run: ({ clients }) => Object.assign(clients, { write: !isQuiet, read: !isQuiet }),
      },
      { atMs: firstAtMs - 50, run: () => void this.#backUp() },
      { atMs: firstAtMs, run: () => void this.#cause(pair[0], "b", "e") },
      { atMs: firstAtMs + gapMs, run: () => void this.#cause(pair[1], "c", "f") },
      { atMs: endMs - 1_500, run: ({ clients }) => Object.assign(clients, { write: false, read: true }) },
      ...(restoresAfterwards ? [{ atMs: endMs, run: () => void this.#restore() }] : []),
    ];
    const destroyed = pair.filter((event) => /dead|segment/.test(event)).length;
    this.#simulation = new Simulation({
      seed,
      script,
      faultsMs: endMs + (restoresAfterwards ? 4_000 : 0),
      members: 4,
      replicationFactor: copies,
      doubt: 0,
      graceMs: 600,
      hasFaultyStores: true,
      mayLoseData: destroyed >= Math.min(copies, 2),
    });
  }

  async run(): Promise<PairResult> {
    const simulation = this.#simulation;
    const { violations } = await simulation.run();
    await this.#backUp();
    const running = [...simulation.stores].filter(([id]) => simulation.isUp(id));
    const lost = [...simulation.ledger.acked()].filter(
      ({ fragment }) => !running.some(([, store]) => store.has(fragment)),
    );
    const recorded = simulation.brokers.get("a")!.losses!.ledger.open.map(({ reason }) => reason);
    return { violations, lost: lost.length, recorded };
  }

  async #cause(event: EventName, nodeId: string, newId: string): Promise<void> {
    const simulation = this.#simulation;
    const store = this.#storeOf(nodeId);
    switch (event) {
      case "dead broker":
        return simulation.bury(nodeId);
      case "damaged segment":
        return store.loseSegment(segment, "damaged");
      case "missing segment":
        return store.loseSegment(segment, "missing");
      case "full disk":
        store.isFull = true;
        return void simulation.loop.schedule(1_500, () => Object.assign(store, { isFull: false }));
      case "delete":
        return simulation.delete(simulation.random);
      case "join":
        return simulation.join(newId);
      case "removal":
        return simulation.order({ kind: "leave", nodeId });
      case "backup":
        return await this.#backUp();
      case "restore":
        return await this.#restore();
      default:
        return event satisfies never;
    }
  }

  /** Backs up every member, as `monctl cluster backup --all` does, and compares the files with what was acknowledged. */
  async #backUp(): Promise<void> {
    const simulation = this.#simulation;
    const { ledger, raft, violations } = simulation;
    const acked = [...ledger.acked()];
    const members = [...raft.state.members.keys()];
    this.#files = await Promise.all(
      members.filter((id) => simulation.isUp(id)).map((id) => this.#fileOf(id)),
    );
    // The command fails, and names the member that does not respond.
    if (this.#files.length < members.length) return;
    const saved = new Set<string>();
    const losses: Loss[] = [];
    for (const file of this.#files) {
      losses.push(...((await verifyBackup(file)).losses ?? []));
      for await (const part of readBackup(file))
        if (part.kind === "fragments") for (const one of part.fragments) saved.add(nameOf(one.hostId, one));
    }
    for (const { fragment } of acked) {
      const { hostId, timestampMs } = fragment;
      const extent = { hostIds: [hostId], range: { startMs: timestampMs, endMs: timestampMs } };
      if (saved.has(nameOf(hostId, fragment)) || losses.some((loss) => overlaps(loss, extent))) continue;
      violations.push(`a backup lacks ${hostId} ${timestampMs}, and does not say so`);
      return;
    }
  }

  #fileOf(nodeId: string): Promise<Uint8Array[]> {
    const store = this.#storeOf(nodeId);
    const { ledger } = this.#simulation.brokers.get(nodeId)!.losses!;
    const source = {
      kind: "simulated",
      partitions: () => store.partitions(),
      exportPartition: store.exportPartition.bind(store),
      hosts: async () => [],
      lossRecords: (foundSinceMs?: number) => ledger.refresh().then(() => ledger.ofStore(foundSinceMs)),
    };
    return collect(
      createBackup(source, {
        createdAtMs: this.#simulation.clusterTimeMs(),
        monVersion: "0.0.0",
        storeId: store.storeId,
      }),
    );
  }

  /** Restores the last backup through the broker "a". */
  async #restore(): Promise<void> {
    const { coordinator, process, losses } = this.#simulation.brokers.get("a")!;
    const importPartition = async (_: unknown, given: AsyncIterable<Fragment>) => {
      const fragments = await collect(given);
      // A restore brings deleted samples back.
      for (const { hostId, timestampMs } of fragments)
        this.#simulation.ledger.of(hostId).get(timestampMs)!.writtenUntilMs = Number.POSITIVE_INFINITY;
      while ((await coordinator.write(fragments)).some(({ status }) => status !== "stored"))
        await sleep(process, 100);
      return { fragments: fragments.length, durability: "fsync" } as const;
    };
    const target = {
      durability: "fsync",
      importPartition,
      hosts: async () => [],
      setMetadata: async () => {},
    } as const;
    for (const file of this.#files)
      losses!.ledger.restored(await restoreBackup(target, file, { keepFromMs: 0 }));
  }

  #storeOf(nodeId: string): FaultyStore {
    // The simulation was created with `hasFaultyStores`.
    return this.#simulation.stores.get(nodeId) as FaultyStore;
  }
}
