import type { WriteFate } from "@mon/store";
import { Coordinator } from "../../src/coordinator.ts";
import { Copier } from "../../src/copier.ts";
import { ReplicaServer } from "../../src/replica-server.ts";
import { RingView } from "../../src/ring-view.ts";
import { Tally } from "../../src/tally.ts";
import { Topology } from "../../src/topology.ts";
import { SimStore } from "./sim-store.ts";
import { type ScriptedEvent, Simulation, type SimulationOptions } from "./simulation.ts";

/** A bug that is injected at run time by replacing methods, so the shipped code contains none of it. */
export interface PlantedBug {
  readonly rule: string;
  readonly name: string;
  /** The first seed that is known to find the bug. Some later seeds do too. */
  readonly seed: number;
  /** The simulation options that the bug needs. */
  readonly options?: Partial<SimulationOptions>;
  /** Overrides of {@link options} for the control run without the bug. */
  readonly sound?: Partial<SimulationOptions>;
  /** Injects the bug, and returns a function that removes it. */
  plant?(): () => void;
}

/** Replaces a method. */
function method(
  owner: { readonly prototype: object },
  name: string,
  // biome-ignore lint/suspicious/noExplicitAny: methods of all classes.
  make: (original: (...args: any[]) => any) => (this: any, ...args: any[]) => unknown,
): () => void {
  const descriptor = Object.getOwnPropertyDescriptor(owner.prototype, name);
  if (descriptor === undefined) throw new Error(`expected a method ${name}`);
  const { value } = descriptor;
  Object.defineProperty(owner.prototype, name, {
    ...descriptor,
    value: make(function call(this: unknown, ...args) {
      return value.apply(this, args);
    }),
  });
  return () => Object.defineProperty(owner.prototype, name, descriptor);
}

/** Makes one broker learn of every ring three seconds late. Epoch checks matter only when a broker lags. */
function learnLate({ lagMs }: Simulation): void {
  lagMs.set("c", 3_000);
}

/** Zone x acknowledges reports alone, and forgets which copies are missing. Then the zone quorum is switched on. */
export const lateZoneQuorum: Partial<SimulationOptions> & { readonly script: readonly ScriptedEvent[] } = {
  zones: "xxyyz",
  members: 5,
  replicationFactor: 3,
  doubt: 0,
  doesRepair: false,
  faultsMs: 7_000,
  script: [
    { atMs: 3_000, run: (simulation) => simulation.isolate("x", 2_000) },
    {
      atMs: 4_900,
      run(simulation) {
        simulation.clients.write = false;
        for (const nodeId of simulation.membersOf("x")) simulation.restart(nodeId, 200);
      },
    },
    {
      atMs: 5_300,
      run: (simulation) => simulation.order({ kind: "setRing", members: [], zoneQuorum: true }),
    },
  ],
};

export const plantedBugs: readonly PlantedBug[] = [
  {
    rule: "R21",
    name: "two copies in one zone are acknowledged",
    seed: 1,
    options: {
      zones: "xxyyz",
      members: 5,
      replicationFactor: 3,
      zoneQuorum: true,
      faultsMs: 6_000,
      script: [{ atMs: 5_000, run: (simulation) => simulation.isolate("x", 900) }],
    },
    plant: () =>
      method(
        Topology,
        "targets",
        (targets) =>
          function withoutZones(this: Topology, ...args) {
            for (const placement of this.placements) Object.assign(placement, { zoneOf: undefined });
            return targets.apply(this, args);
          },
      ),
  },
  {
    rule: "R23",
    name: "older data is confirmed without a repair",
    seed: 1,
    options: lateZoneQuorum,
    plant: () =>
      method(ReplicaServer, "hourChecksums", () => async () => ({ status: "ok", epoch: 0, value: [] })),
  },
  {
    rule: "R21",
    name: "one copy is acknowledged as a majority",
    seed: 1,
    plant: () =>
      method(
        Tally,
        "add",
        (add) =>
          function twice(this: Tally, nodeId: string, fate: WriteFate) {
            add.call(this, nodeId, fate);
            if (fate.status === "stored") add.call(this, nodeId, fate);
          },
      ),
  },
  {
    rule: "R21",
    name: "a copy is acknowledged before it is on disk",
    seed: 1,
    // Only a crash of all holders at once shows this bug, and drawn faults rarely have one.
    options: {
      faultsMs: 9_000,
      script: [2_000, 4_000, 6_000, 8_000].map((atMs) => ({
        atMs,
        run(simulation) {
          for (const nodeId of "abc") simulation.restart(nodeId, 200);
        },
      })),
    },
    plant: () =>
      method(
        SimStore,
        "write",
        (write) =>
          async function early(this: SimStore, fragments: readonly unknown[]) {
            void write.call(this, fragments);
            return fragments.map(() => ({ status: "stored", durability: "fsync", copies: 1 }));
          },
      ),
  },
  {
    rule: "R22",
    name: "a request of any epoch is taken",
    seed: 1,
    sound: { prepare: learnLate },
    options: {
      replicationFactor: 1,
      prepare: (simulation) => {
        learnLate(simulation);
        simulation.network.bend = (_, to, request) => {
          const { epoch } = simulation.brokers.get(to)!.book;
          return { ...(request as object), epoch };
        };
      },
    },
  },
  {
    rule: "R23",
    name: "reads ask the members of the newest ring only",
    seed: 1,
    plant: () =>
      method(
        Topology,
        "allHolders",
        () =>
          function newest(this: Topology) {
            const nodeIds = this.forWrites.ring.members.map(({ id }) => id);
            return { nodeIds, quorum: this.forWrites.quorum };
          },
      ),
  },
  {
    rule: "R24",
    name: "a target says that it has copied what it has not",
    seed: 1,
    plant: () => method(Copier, "pull", () => async function* () {}),
  },
  {
    rule: "R24",
    name: "a range is deleted instead of what the manifest names",
    seed: 1,
    plant: () =>
      method(
        SimStore,
        "removePieces",
        (remove) =>
          async function range(this: SimStore, partition: never) {
            const all = [];
            for await (const piece of this.pieces(partition)) all.push(piece);
            return remove.call(this, partition, all);
          },
      ),
  },
  {
    rule: "R25",
    name: "a holder deletes without asking whether the owners have it",
    seed: 1,
    plant: () => {
      const asked = method(Copier, "receipts", () => async (_, parts: readonly unknown[]) => parts);
      const given = method(Copier, "give", () => async () => new Map());
      return () => {
        asked();
        given();
      };
    },
  },
  {
    rule: "R25",
    name: "what was given up is deleted while reads are under way that count on it",
    seed: 3,
    sound: { graceMs: 1_500 },
    options: {
      graceMs: 0,
      members: 2,
      replicationFactor: 1,
      script: [],
      doubt: 0.3,
      prepare: ({ network }) => {
        network.weather = { loss: 0, delayMsMin: 1, delayMsMax: 200 };
      },
    },
  },
  {
    rule: "R36",
    name: "a broker uses its store before it has applied a delete",
    seed: 6,
    options: { drawsDeletes: true },
    plant: () => {
      const descriptor = Object.getOwnPropertyDescriptor(RingView.prototype, "isInStep")!;
      Object.defineProperty(RingView.prototype, "isInStep", { ...descriptor, get: () => true });
      return () => Object.defineProperty(RingView.prototype, "isInStep", descriptor);
    },
  },
  {
    rule: "R36",
    name: "a broker applies a delete again after a restart",
    seed: 1,
    options: { drawsDeletes: true },
    plant: () =>
      method(
        Simulation,
        "boot",
        (boot) =>
          function forgetful(this: Simulation, nodeId: string) {
            this.stores.get(nodeId)!.deleteMark = { clusterId: "c", epoch: 0 };
            boot.call(this, nodeId);
          },
      ),
  },
  {
    rule: "R36",
    name: "an owner writes a forwarded report after a later delete",
    seed: 1,
    options: { drawsDeletes: true },
    plant: () =>
      method(
        Coordinator,
        "write",
        (write) =>
          function unfenced(this: Coordinator, fragments: unknown) {
            return write.call(this, fragments);
          },
      ),
  },
  {
    rule: "R26",
    name: "nothing is repaired",
    seed: 3,
    options: { doesRepair: false },
    sound: { doesRepair: true },
  },
];
