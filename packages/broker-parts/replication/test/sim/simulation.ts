import { announcedVersion, type ClusterCommand, type ClusterState, oldestCommandVersion } from "@mon/cluster";
import { queryInstant } from "@mon/promql";
import { VirtualLoop } from "@mon/raft/internal";
import { SeededRandom } from "@mon/raft/testing";
import type { SeriesRun } from "@mon/store";
import { blockMs, blockStart, fragmentFromSamples, Kind } from "@mon/store";
import type { PieceName } from "@mon/store/internal";
import { Placement } from "../../src/topology.ts";
import { FaultyStore } from "./faulty-store.ts";
import { type Deleted, Ledger, type Sent } from "./ledger.ts";
import { SimBroker, type SimWorld } from "./sim-broker.ts";
import { SimNetwork } from "./sim-network.ts";
import { sourceOf } from "./sim-queries.ts";
import { SimRaft } from "./sim-raft.ts";
import { nameOf, SimStore } from "./sim-store.ts";

export interface SimulationOptions {
  readonly seed: number;
  /** When the faults end, in milliseconds. Default 15,000. */
  readonly faultsMs?: number;
  /** The events other than writes and reads, in order. By default they are generated from the seed. */
  readonly script?: readonly ScriptedEvent[];
  /** Default 1,500: longer than a read waits. */
  readonly graceMs?: number;
  /** Default true. */
  readonly doesRepair?: boolean;
  /** The initial number of brokers, named "a", "b" and so on. Default 3. */
  readonly members?: number;
  /** Default: 2 or 3, by the seed. */
  readonly replicationFactor?: number;
  /** The probability that a live member is wrongly suspected. Default 0.05. */
  readonly doubt?: number;
  /** When all members know the newest version of the cluster's commands, in milliseconds. Default 0. */
  readonly upgradeAtMs?: number;
  /** Whether deletes are among the faults that the seed draws. Default false. */
  readonly drawsDeletes?: boolean;
  /** Whether the cluster is formed with a ring that keeps hosts with their owners. Default false. */
  readonly shardByHost?: boolean;
  /** The zone of each broker, one letter for each: "xxy" puts a and b in zone x. The seed then also draws failures of zones. */
  readonly zones?: string;
  /** Whether the cluster is formed with the zone quorum. Default false. */
  readonly zoneQuorum?: boolean;
  /** Whether brokers also run divided queries. Default false. */
  readonly divides?: boolean;
  /** Whether stores can fill up and lose segments. Brokers then keep loss records. Default false. */
  readonly hasFaultyStores?: boolean;
  /** Whether the script may destroy every copy of a sample. Reads may then stay partial, but must still say so. Default false. */
  readonly mayLoseData?: boolean;
  /** Whether the script removes samples from a disk, possibly just after they were handed to it. Default false. */
  readonly hasOlderDisk?: boolean;
  /** Called before anything happens. */
  readonly prepare?: (simulation: Simulation) => void;
}

export interface ScriptedEvent {
  readonly atMs: number;
  run(simulation: Simulation): void;
}

/** The result of a run. */
export interface SimulationResult {
  /** Empty when all promises were kept. */
  readonly violations: readonly string[];
  readonly acked: number;
  readonly completeReads: number;
  readonly partialReads: number;
  readonly dividedQueries: number;
  readonly changes: number;
  readonly removed: number;
  /** Reports that deletes have removed, and reports that were written again after a delete and kept. */
  readonly deleted: number;
  readonly rewritten: number;
  readonly calls: ReadonlyMap<string, number>;
}

export const epochMs = 1_767_225_600_000;
const hostIds = ["web-1", "web-2", "db-1", "db-2", "cache-1"];
const hours = 4;
const nodeIds = ["a", "b", "c", "d", "e"];
/** Scripts may use more brokers than the seed does. */
const allNodeIds = [...nodeIds, "f", "g"];

/** A cluster under load in virtual time: one seed, one run. */
export class Simulation implements SimWorld {
  readonly loop: VirtualLoop = new VirtualLoop();
  readonly random: SeededRandom;
  readonly network: SimNetwork;
  readonly raft: SimRaft;
  readonly ledger: Ledger = new Ledger();
  readonly stores: Map<string, SimStore> = new Map();
  readonly brokers: Map<string, SimBroker> = new Map();
  readonly graceMs: number;
  readonly doesRepair: boolean;
  readonly hasZones: boolean;
  readonly violations: string[] = [];
  /** How long a member's state machine is behind, in milliseconds, beyond the usual. */
  readonly lagMs: Map<string, number> = new Map();
  /** Whether clients write and read. */
  readonly clients: { write: boolean; read: boolean } = { write: true, read: true };
  readonly #options: SimulationOptions;
  readonly #applied = new Map<string, number>();
  readonly #runs = new Map<string, number>();
  readonly #faultsMs: number;
  readonly #script: readonly ScriptedEvent[] | undefined;
  readonly #drawsDeletes: boolean;
  readonly #members: number;
  readonly #copies: number;
  readonly #upgradeAtMs: number;
  #doubt: number;
  #doubted = new Set<string>();
  #value = 0;
  #isLoaded = true;
  #completeReads = 0;
  #partialReads = 0;
  #dividedQueries = 0;
  #removed = 0;
  #changes = 0;
  readonly #rewritten = new Set<Sent>();
  /** Members that will not come back. */
  readonly #dead = new Set<string>();

  constructor(options: SimulationOptions) {
    this.#options = options;
    this.random = new SeededRandom(options.seed);
    this.graceMs = options.graceMs ?? 1_500;
    this.doesRepair = options.doesRepair ?? true;
    this.hasZones = options.zones !== undefined;
    this.#faultsMs = options.faultsMs ?? 15_000;
    this.#script = options.script;
    this.#drawsDeletes = options.drawsDeletes ?? false;
    this.#doubt = options.doubt ?? 0.05;
    this.#upgradeAtMs = options.upgradeAtMs ?? 0;
    this.#members = options.members ?? 3;
    this.#copies = options.replicationFactor ?? this.random.pick([2, 2, 3]);
    this.network = new SimNetwork(this.loop, this.random.stream("network"), (id) => this.brokers.get(id));
    this.raft = new SimRaft(this.loop, this.random.stream("raft"), (index) => this.#deliver(index));
    this.raft.onApplied = (before, after, command) => this.#onApplied(before, after, command);
  }

  clusterTimeMs(): number {
    return Math.floor(epochMs + this.loop.now);
  }

  isLive(from: string, to: string): boolean {
    if (from === to) return true;
    const isUp = this.isUp(to) && !this.network.cuts.has(`${from}>${to}`);
    return isUp && !this.#doubted.has(`${from}>${to}`);
  }

  isUp(nodeId: string): boolean {
    return this.brokers.get(nodeId)?.process.state === "running";
  }

  /** Applies a command of an operator or the leader. A refusal is ignored. */
  order(command: Command): void {
    try {
      this.raft.apply({ ...command, atMs: this.clusterTimeMs() } as ClusterCommand);
    } catch (error) {
      if ((error as Error).name !== "ClusterRefusal") throw error;
    }
  }

  /** Adds a broker with an empty disk, and gives it a share. */
  join(nodeId: string): void {
    if (this.stores.has(nodeId)) return;
    const random = this.random.stream(`disk ${nodeId}`);
    const disk: ConstructorParameters<typeof SimStore> = [
      () => random.between(1, 12),
      (hostId, ids) => this.#onRemoved(nodeId, hostId, ids),
    ];
    const store = this.#options.hasFaultyStores
      ? new FaultyStore(nodeId, () => this.clusterTimeMs(), ...disk)
      : new SimStore(...disk);
    this.stores.set(nodeId, store);
    this.boot(nodeId);
    const member = { ...facts(nodeId), zone: this.#options.zones?.[allNodeIds.indexOf(nodeId)] ?? "" };
    if (this.raft.state.clusterId === "") {
      const wanted = {
        ...parameters,
        replicationFactor: this.#copies,
        ...(this.#options.shardByHost && { shardByHost: true }),
      };
      this.order({
        kind: "form",
        clusterId: "c",
        scope: "local",
        member,
        parameters: wanted,
        ...(this.#options.zoneQuorum && { zoneQuorum: true }),
      });
      if (this.#upgradeAtMs === 0) this.upgrade();
    } else {
      this.order({ kind: "join", clusterId: "c", member });
      this.order({ kind: "activate", nodeId });
    }
  }

  upgrade(): void {
    this.order({ kind: "raiseCommandVersion", version: oldestCommandVersion });
  }

  boot(nodeId: string): void {
    const run = (this.#runs.get(nodeId) ?? 0) + 1;
    this.#runs.set(nodeId, run);
    const index = this.#applied.get(nodeId) ?? 0;
    const broker = new SimBroker(this, nodeId, run, this.stores.get(nodeId)!, index);
    this.brokers.set(nodeId, broker);
    this.loop.schedule(
      this.random.between(5, 100),
      () => {
        this.#apply(nodeId, this.raft.index);
        this.order({ kind: "markUp", nodeId, incarnation: nodeId });
        broker.start();
      },
      broker.process,
    );
  }

  crash(nodeId: string): void {
    this.brokers.get(nodeId)?.process.kill();
  }

  /** Kills a broker, and starts it again after a while. */
  restart(nodeId: string, afterMs: number): void {
    if (!this.isUp(nodeId) || this.#dead.has(nodeId)) return;
    this.crash(nodeId);
    if (afterMs > 1_500) this.loop.schedule(1_000, () => this.#markDown(nodeId));
    this.loop.schedule(afterMs, () => this.boot(nodeId));
  }

  pause(nodeId: string, forMs: number): void {
    const broker = this.brokers.get(nodeId);
    if (broker?.process.state !== "running") return;
    broker.process.pause();
    this.loop.schedule(forMs, () => broker.process.resume());
  }

  cut(from: string, to: string, forMs: number): void {
    this.network.cuts.add(`${from}>${to}`);
    this.loop.schedule(forMs, () => this.network.cuts.delete(`${from}>${to}`));
  }

  /** Returns the members that the cluster believes to be in a zone. */
  membersOf(zone: string): string[] {
    return [...this.raft.state.members.values()]
      .filter((member) => member.zone === zone)
      .map(({ nodeId }) => nodeId);
  }

  /** Cuts all links between a zone and the other brokers. Clients still reach both sides. */
  isolate(zone: string, forMs: number): void {
    const inside = this.membersOf(zone);
    for (const other of this.brokers.keys()) {
      if (inside.includes(other)) continue;
      for (const nodeId of inside) {
        this.cut(nodeId, other, forMs);
        this.cut(other, nodeId, forMs);
      }
    }
  }

  /** Reads every host through each of these brokers. A partial result is a violation. */
  checkComplete(readers: readonly string[]): void {
    for (const nodeId of readers)
      for (const hostId of hostIds) void this.check(this.brokers.get(nodeId)!, hostId, true);
  }

  /** Kills a broker permanently. It is removed, and is forgotten once its share has been handed over. */
  bury(nodeId: string): void {
    this.#dead.add(nodeId);
    this.crash(nodeId);
    this.loop.schedule(500, () => this.#bury(nodeId));
  }

  #bury(nodeId: string): void {
    const member = this.raft.state.members.get(nodeId);
    if (member === undefined) return;
    if (member.state === "active") this.order({ kind: "markDown", nodeId });
    const wishes = [this.raft.state.change?.wish, ...this.raft.state.wishes];
    const isWanted = wishes.some((wish) => wish?.kind === "remove" && wish.nodeId === nodeId);
    if (member.state === "left" || !isWanted) this.order({ kind: "remove", nodeId });
    // The leader completes a change that waits only for dead members.
    const { change } = this.raft.state;
    if (change?.uncopied.includes(nodeId) && change.uncopied.every((id) => this.#dead.has(id)))
      this.order({ kind: "copied", epoch: change.ring.epoch, nodeId, partitions: 0, bytes: 0 });
    this.loop.schedule(500, () => this.#bury(nodeId));
  }

  #markDown(nodeId: string): void {
    if (!this.isUp(nodeId)) this.order({ kind: "markDown", nodeId });
  }

  async run(): Promise<SimulationResult> {
    this.join("a");
    for (let i = 1; i < this.#members; i++) this.loop.schedule(300 * i, () => this.join(allNodeIds[i]!));
    if (this.#upgradeAtMs > 0) this.loop.schedule(this.#upgradeAtMs, () => this.upgrade());
    this.#load();
    this.#read();
    this.#pack(this.random.stream("packing"));
    this.#redoubt();
    for (const { atMs, run } of this.#script ?? this.#draw()) this.loop.schedule(atMs, () => run(this));
    const goesOn = (): boolean => this.violations.length === 0;
    if (!(await this.loop.run(this.#faultsMs, goesOn))) await this.#settle(goesOn);
    if (goesOn()) await this.#compareAll(goesOn);
    return {
      violations: this.violations,
      acked: [...this.ledger.acked()].length,
      completeReads: this.#completeReads,
      partialReads: this.#partialReads,
      dividedQueries: this.#dividedQueries,
      changes: this.#changes,
      removed: this.#removed,
      deleted: [...this.ledger.all()].filter((sent) => this.ledger.isGone(sent, this.loop.now)).length,
      rewritten: [...this.#rewritten].filter((sent) => this.ledger.isKept(sent)).length,
      calls: this.network.counts,
    };
  }

  /** Generates faults from the seed. */
  #draw(): ScriptedEvent[] {
    const random = this.random.stream("faults");
    this.network.weather = {
      loss: random.pick([0, 0.005, 0.03]),
      delayMsMin: 1,
      delayMsMax: random.pick([5, 40]),
    };
    this.raft.loss = random.pick([0, 0.1]);
    const events: ScriptedEvent[] = [
      { atMs: random.between(1_500, 5_000), run: (s) => s.join("d") },
      { atMs: random.between(1_500, 9_000), run: (s) => s.join("e") },
    ];
    // A cluster with zones first gets the time to confirm its copies. Otherwise most runs would never have a covered zone.
    const firstMs = this.hasZones ? 6_000 : 700;
    const leaver = random.pick(["a", "b", "c"]);
    const leave = random.between(4_000, 9_000) + (this.hasZones ? 4_000 : 0);
    events.push({ atMs: leave, run: (s) => s.order({ kind: "leave", nodeId: leaver }) });
    if (random.chance(0.4)) events.push({ atMs: leave + random.between(20, 300), run: (s) => s.abort() });
    if (this.hasZones) {
      const { weather } = this.network;
      this.network.weather = { ...weather, loss: 0, delayMsMax: 5 };
      events.push({ atMs: firstMs, run: (s) => void Object.assign(s.network, { weather }) });
    }
    for (let at = firstMs; at < this.#faultsMs - 500; at += random.exponential(700)) {
      events.push({ atMs: at, run: drawFault(random) });
    }
    const deletes = this.random.stream("deletes");
    for (
      let at = Math.max(firstMs, 2_000);
      this.#drawsDeletes && at < this.#faultsMs - 500;
      at += deletes.exponential(1_500)
    )
      events.push({ atMs: at, run: (s) => s.delete(deletes) });
    const zones = this.random.stream("zones");
    for (let at = firstMs; this.hasZones && at < this.#faultsMs - 500; at += zones.exponential(1_200))
      events.push({ atMs: at, run: drawZoneFault(zones, this.#options.zones!) });
    return events;
  }

  /** Deletes some hours of a host. When that is done, some of the same reports are written again. */
  delete(random: SeededRandom): void {
    const hostId = random.pick(hostIds);
    const endMs = blockStart(hostId, epochMs) - random.below(hours) * blockMs - blockMs + this.#value;
    const range = { startMs: endMs - random.pick([this.#value / 2, blockMs, hours * blockMs]), endMs };
    const selectors = [[{ label: "__host__", type: "=", value: hostId } as const]];
    const id = this.ledger.deletes.length.toString(16).padStart(16, "0");
    this.order({ kind: "delete", id, deletion: { selectors, range } });
    const { epoch } = this.raft.state.deletes!.kept.at(-1)!;
    const deleted: Deleted = { hostId, range, epoch, agreedAtMs: this.loop.now, doneAtMs: undefined };
    this.ledger.deletes.push(deleted);
    this.#awaitDelete(deleted, random);
  }

  /** As in a real broker, a delete is done when all responsive members have confirmed it. */
  #awaitDelete(deleted: Deleted, random: SeededRandom): void {
    const { pending } = this.raft.state.deletes!.kept.find(({ epoch }) => epoch === deleted.epoch)!;
    const silent = pending.filter((nodeId) => !this.isUp(nodeId));
    // Two paused brokers could acknowledge a write under the old epoch when they resume; a real one refuses after a stall (R11).
    const paused = silent.filter((nodeId) => this.brokers.get(nodeId)?.process.state === "paused");
    if (pending.length > silent.length || paused.length > 1) {
      this.loop.schedule(20, () => this.#awaitDelete(deleted, random));
      return;
    }
    deleted.doneAtMs = this.loop.now;
    this.loop.schedule(1, () => {
      for (const sent of this.ledger.of(deleted.hostId).values()) {
        if (!this.#isLoaded || !this.ledger.isGone(sent, this.loop.now) || !random.chance(0.3)) continue;
        this.#rewritten.add(sent);
        void this.#send(sent, 4);
      }
    });
  }

  abort(): void {
    const { change } = this.raft.state;
    if (change !== undefined) this.order({ kind: "abort", epoch: change.ring.epoch, reason: "called off" });
  }

  #load(): void {
    if (!this.#isLoaded) return;
    this.loop.schedule(35, () => this.#load());
    if (!this.clients.write) return;
    const random = this.random;
    const hostId = random.pick(hostIds);
    const value = this.#value++;
    // Timestamps are in closed hours, and no two reports share one.
    const baseMs = blockStart(hostId, epochMs) - (1 + random.below(hours)) * blockMs;
    const sample = { name: "v", labels: [], kind: Kind.gauge, value, flags: 0 };
    const sent = this.ledger.add(fragmentFromSamples(hostId, baseMs + value, [sample]), value);
    void this.#send(sent, 4);
  }

  async #send(sent: Sent, tries: number): Promise<void> {
    const running = [...this.brokers].filter(([id, { server }]) => this.isUp(id) && server.isServing);
    if (running.length === 0) return;
    const [, broker] = this.random.pick(running);
    const fromMs = this.loop.now;
    sent.writtenUntilMs = Number.POSITIVE_INFINITY;
    const [fate] = await (sent.value % 3 === 0
      ? broker.writeThroughOwner(sent.fragment)
      : broker.coordinator.write([sent.fragment]));
    if (broker.process.state === "dead") return;
    sent.writtenUntilMs = this.loop.now;
    if (fate!.status === "stored") {
      sent.ackedAtMs = this.loop.now;
      sent.ackedWriteFromMs = fromMs;
      this.#checkCoverage(this.raft.state, [sent]);
    } else if (tries > 1) this.loop.schedule(150, () => void this.#send(sent, tries - 1));
  }

  #read(): void {
    if (!this.#isLoaded) return;
    this.loop.schedule(120, () => this.#read());
    if (!this.clients.read) return;
    const running = [...this.brokers].filter(([id, { server }]) => this.isUp(id) && server.isServing);
    if (running.length > 0) void this.check(this.random.pick(running)[1], this.random.pick(hostIds), false);
    if (running.length > 0 && this.#options.divides) void this.#checkDivided(this.random.pick(running)[1]);
  }

  /** Each store packs at different times, so that holders of the same samples have different pieces. */
  #pack(random: SeededRandom): void {
    this.loop.schedule(300, () => this.#pack(random));
    for (const [nodeId, store] of this.stores) {
      if (!this.isUp(nodeId)) continue;
      for (const partition of store.held)
        if (random.chance(0.2)) store.pack(partition, random.pick(["all", "fragments"]));
    }
  }

  /** Reads a host, and compares with what was acknowledged before. */
  async check(broker: SimBroker, hostId: string, mustBeComplete: boolean): Promise<void> {
    const compare = this.#beginRead(broker, hostId, mustBeComplete);
    const runs: SeriesRun[] = [];
    const missing: string[] = [];
    const endMs = blockStart(hostId, epochMs) - 1;
    const range = { startMs: endMs + 1 - hours * blockMs, endMs };
    const complain = (reasons: readonly string[]): void => void missing.push(...reasons);
    for await (const result of broker.reader.scan({ hostIds: [hostId], range }, complain, async () => {})) {
      missing.push(...result.missing);
      runs.push(...result.runs);
    }
    compare(runs, missing);
  }

  /** Checks that a divided query has read all acknowledged samples, and has the result of an undivided evaluation of what it read. */
  async #checkDivided(broker: SimBroker): Promise<void> {
    const comparisons = hostIds.map((hostId) => this.#beginRead(broker, hostId, false));
    const query = `${this.random.pick(["sum", "count", "max", ""])}(sum_over_time(v[${hours + 2}h]))`;
    const divided = await broker.queries.divide(query, {
      startMs: epochMs - (hours + 2) * blockMs + 1,
      endMs: epochMs,
    });
    if (divided === undefined) return;
    this.#dividedQueries++;
    for (const [i, compare] of comparisons.entries())
      compare(
        divided.hosts.flatMap(({ hostId, runs }) => (hostId === hostIds[i] ? runs : [])),
        [],
      );
    const [actual, expected] = [
      divided.result,
      await queryInstant(sourceOf(divided.hosts), query, epochMs),
    ].map((result) =>
      result.type === "vector"
        ? result.samples.map(({ labels, value }) => `${labels} ${value}`).join()
        : result.type,
    );
    if (actual !== expected)
      this.violations.push(`${query} is ${actual} when it is divided, and otherwise ${expected}`);
  }

  /** Notes what a host has acknowledged so far. @returns a function that compares the result of a read with that */
  #beginRead(
    broker: SimBroker,
    hostId: string,
    mustBeComplete: boolean,
  ): (runs: readonly SeriesRun[], missing: readonly string[]) => void {
    const beganMs = this.loop.now;
    // These are copies, so that a write after a delete during the read does not count as one before it.
    const before = [...this.ledger.of(hostId).values()]
      .filter((sent) => this.ledger.isKept(sent))
      .map((sent) => ({ ...sent }));
    return (runs, missing) => {
      const seen = new Map<number, number>();
      for (const { timestampsMs, values } of runs) {
        for (const [index, timestampMs] of timestampsMs.entries()) {
          if (seen.has(timestampMs)) this.violations.push(`${hostId} ${timestampMs} is doubled`);
          seen.set(timestampMs, values[index]!);
        }
      }
      for (const [timestampMs, value] of seen) {
        const sent = this.ledger.of(hostId).get(timestampMs);
        if (sent?.value !== value) this.violations.push(`${hostId} ${timestampMs} was never sent`);
        // A broker that is cut off from the cluster does not know of the delete, and says that its answer is partial.
        else if (this.ledger.isGone(sent, beganMs) && missing.length === 0)
          this.violations.push(
            `${hostId} ${timestampMs} was deleted, and ${broker.process.name} has read it at ${Math.round(beganMs)}`,
          );
      }
      if (missing.length > 0) {
        this.#partialReads++;
        if (mustBeComplete)
          this.violations.push(`a calm read of ${hostId} is partial: ${missing.join("; ")}`);
        return;
      }
      this.#completeReads++;
      for (const sent of before) {
        const { fragment, ackedAtMs } = sent;
        // A delete may have come during the read.
        if (seen.has(fragment.timestampMs) || !this.ledger.isKept(sent)) continue;
        const holders = [...this.stores].filter(([, store]) => store.has(fragment)).map(([id]) => id);
        this.violations.push(
          `at ${Math.round(this.loop.now)} a complete read by ${broker.process.name} from ${Math.round(beganMs)} lacks ` +
            `${hostId} ${fragment.timestampMs}, acknowledged at ${Math.round(ackedAtMs!)}, held by ${holders}`,
        );
        return;
      }
    };
  }

  /** Heals everything, and waits until nothing is left to be done. */
  async #settle(goesOn: () => boolean): Promise<void> {
    this.#isLoaded = false;
    this.#doubt = 0;
    this.#doubted.clear();
    this.network.weather = { loss: 0, delayMsMin: 1, delayMsMax: 5 };
    this.raft.loss = 0;
    this.lagMs.clear();
    this.network.onCall = () => {};
    const untilMs = this.loop.now + 40_000;
    while (goesOn() && this.loop.now < untilMs) {
      await this.loop.run(this.loop.now + 1_000, goesOn);
      this.network.cuts.clear();
      for (const [nodeId, { process }] of this.brokers) {
        if (process.state === "paused") process.resume();
        if (process.state === "dead" && !this.#dead.has(nodeId)) this.boot(nodeId);
      }
      const { ring, change, past, wishes } = this.raft.state;
      if (
        (change ?? ring.unconfirmed) === undefined &&
        past.length === 0 &&
        wishes.length === 0 &&
        this.#misplaced() === undefined
      )
        return;
    }
    if (!goesOn()) return;
    const { change, past } = this.raft.state;
    const waits =
      change === undefined ? "no change" : `${change.undrained} to drain, ${change.uncopied} to copy`;
    const uncleared = past.map((old) => `${old.ring.epoch}: ${old.uncleared}`).join("; ");
    this.violations.push(
      `did not settle: ${waits}; uncleared ${uncleared}; ${this.#misplaced() ?? "all in place"}`,
    );
  }

  /** A fragment that is not exactly where it belongs, if there is one. */
  #misplaced(): string | undefined {
    const { inForce } = [...this.brokers.values()].find(({ process }) => this.isUp(process.id))!.book
      .topology;
    for (const sent of this.ledger.all()) {
      const { fragment } = sent;
      const owners = inForce.owners(fragment.hostId, fragment.timestampMs).sort().join();
      const holders = [...this.stores].filter(([id, store]) => !this.#dead.has(id) && store.has(fragment));
      const names = holders
        .map(([id]) => id)
        .sort()
        .join();
      if (names !== "" && this.ledger.isGone(sent, this.loop.now))
        return `${nameOf(fragment.hostId, fragment)} was deleted, and is held by ${names}`;
      const isRight =
        names === owners || ((this.#options.mayLoseData || !this.ledger.isKept(sent)) && names === "");
      if (!isRight) return `${nameOf(fragment.hostId, fragment)} is held by ${names}, owned by ${owners}`;
    }
    return undefined;
  }

  /** Checks that every broker returns the same, complete results. */
  async #compareAll(goesOn: () => boolean): Promise<void> {
    const reads: Promise<void>[] = [];
    for (const { id } of this.raft.state.ring.members) {
      for (const hostId of hostIds)
        reads.push(this.check(this.brokers.get(id)!, hostId, !this.#options.mayLoseData));
    }
    await this.loop.run(this.loop.now + 2_000, goesOn);
    await Promise.all(goesOn() ? reads : []);
  }

  #redoubt(): void {
    this.loop.schedule(200, () => this.#redoubt());
    this.#doubted = new Set();
    for (const from of this.brokers.keys()) {
      for (const to of this.brokers.keys()) {
        if (this.random.chance(this.#doubt)) this.#doubted.add(`${from}>${to}`);
      }
    }
  }

  #deliver(index: number): void {
    for (const nodeId of this.brokers.keys()) {
      const delayMs = this.random.between(1, 40) + (this.lagMs.get(nodeId) ?? 0);
      this.loop.schedule(
        delayMs,
        () => this.#apply(nodeId, index),
        () => this.brokers.get(nodeId)?.process,
      );
    }
  }

  #apply(nodeId: string, index: number): void {
    if (index <= (this.#applied.get(nodeId) ?? 0)) return;
    this.#applied.set(nodeId, index);
    this.brokers.get(nodeId)!.book.follow(this.raft.states[index]!);
  }

  #onApplied(before: ClusterState, after: ClusterState, command: ClusterCommand): void {
    this.#checkCoverage(after);
    if (command.kind !== "copied" || before.change === undefined) return;
    if (after.ring.epoch !== before.change.ring.epoch) return;
    this.#changes++;
    // A lost segment takes copies away that the hand-over has made.
    if (!this.#options.hasFaultyStores) this.#checkCommit(before);
  }

  /** Checks that acknowledged writes have a copy outside each zone that the cluster calls covered (R23). */
  #checkCoverage({ ring, change }: ClusterState, acked: Iterable<Sent> = this.ledger.acked()): void {
    const { coveredZones } = change?.ring ?? ring;
    if (coveredZones === undefined || this.#options.hasFaultyStores) return;
    const members = [...ring.members, ...(change?.ring.members ?? [])];
    for (const sent of acked) {
      if (!this.ledger.isKept(sent)) continue;
      const { fragment } = sent;
      const zones = [...this.stores]
        .filter(([, store]) => store.has(fragment))
        .map(([nodeId]) => members.find(({ id }) => id === nodeId)?.zone);
      const only = coveredZones.find((zone) => zones.every((other) => other === zone));
      if (only === undefined) continue;
      this.violations.push(
        `${nameOf(fragment.hostId, fragment)} is only in zone ${only}, which counts as covered`,
      );
      return;
    }
  }

  /** Checks that every acknowledged write has enough copies on its owners under the new ring (R24). */
  #checkCommit({ ring, change }: ClusterState): void {
    const [old, next] = [new Placement(ring), new Placement(change!.ring)];

    const sinceMs = change!.sinceMs - epochMs;
    for (const { fragment, ackedAtMs } of this.ledger.acked()) {
      if (ackedAtMs! > sinceMs) continue;
      const { hostId, timestampMs } = fragment;
      const holds = (id: string): boolean => this.stores.get(id)!.has(fragment);
      if (old.owners(hostId, timestampMs).sort().join() === next.owners(hostId, timestampMs).sort().join())
        continue;
      const holders = next.owners(hostId, timestampMs).filter(holds);
      if (holders.length >= next.quorum) continue;
      this.violations.push(
        `epoch ${change!.ring.epoch} holds ${hostId} ${timestampMs} at ${holders.length} owners only`,
      );
      return;
    }
  }

  /** Checks that removed pieces are on the disks of a majority of their owners, by the remover's ring. */
  #onRemoved(nodeId: string, hostId: string, ids: readonly PieceName[]): void {
    this.#removed += ids.length;
    if (this.#options.hasFaultyStores || this.#options.hasOlderDisk) return;
    const { inForce } = this.brokers.get(nodeId)!.book.topology;
    for (const { timestampMs } of ids) {
      const sent = this.ledger.of(hostId).get(timestampMs);
      if (sent === undefined || !this.ledger.isKept(sent)) continue;
      const owners = inForce.owners(hostId, timestampMs);
      if (owners.filter((id) => this.stores.get(id)!.has(sent.fragment)).length >= inForce.quorum) continue;
      this.violations.push(`${nodeId} removed ${hostId} ${timestampMs}, which its owners ${owners} lack`);
    }
  }
}

type Command = ClusterCommand extends infer One
  ? One extends ClusterCommand
    ? Omit<One, "atMs">
    : never
  : never;

function drawFault(random: SeededRandom): (simulation: Simulation) => void {
  const nodeId = random.pick(nodeIds);
  const other = random.pick(nodeIds);
  const forMs = random.between(50, 2_500);
  const kind = random.pick(["restart", "restart", "pause", "oneWay", "twoWay", "lag", "reweigh"] as const);
  switch (kind) {
    case "restart":
      return (s) => s.restart(nodeId, forMs);
    case "pause":
      return (s) => s.pause(nodeId, forMs);
    case "oneWay":
      return (s) => s.cut(nodeId, other, forMs);
    case "twoWay":
      return (s) => {
        s.cut(nodeId, other, forMs);
        s.cut(other, nodeId, forMs);
      };
    case "lag":
      return (s) => s.lagMs.set(nodeId, random.pick([0, 1_000, 3_000]));
    case "reweigh":
      return (s) => {
        if (!s.stores.has(nodeId)) return;
        s.order({ kind: "setRing", members: [{ nodeId, weight: random.pick([0.5, 1, 2]) }] });
      };
    default:
      return kind satisfies never;
  }
}

function drawZoneFault(random: SeededRandom, zones: string): (simulation: Simulation) => void {
  const zone = random.pick([...zones]);
  const nodeId = random.pick(nodeIds);
  const forMs = random.between(300, 2_000);
  const kind = random.pick([
    "isolate",
    "isolate",
    "isolate",
    "restart",
    "restart",
    "switch",
    "move",
  ] as const);
  const zoneQuorum = random.chance(0.7);
  switch (kind) {
    case "isolate":
      return (s) => s.isolate(zone, forMs);
    case "restart":
      return (s) => {
        for (const id of s.membersOf(zone)) s.restart(id, forMs);
      };
    case "switch":
      return (s) => s.order({ kind: "setRing", members: [], zoneQuorum });
    case "move":
      return (s) => s.order({ kind: "setRing", members: [{ nodeId, zone }] });
    default:
      return kind satisfies never;
  }
}

const parameters = {
  vnodes: 20,
  hash: "crc32-fmix32",
  seed: 0,
  shardBucketMs: blockMs,
};

const version = announcedVersion("0.1.0", oldestCommandVersion);

function facts(nodeId: string) {
  const address = `${nodeId}:1`;
  const fixed = { agentAddress: address, peerAddress: address, zone: "", weight: 1, version };
  return { nodeId, incarnation: nodeId, ...fixed };
}

/** Runs a seed. */
export function simulate(options: SimulationOptions): Promise<SimulationResult> {
  const simulation = new Simulation(options);
  options.prepare?.(simulation);
  return simulation.run();
}
