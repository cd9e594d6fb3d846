import type { ConfChangeStep } from "../conf-change.ts";
import { type ConfState, decodeConfState } from "../conf-state.ts";
import type { NodeId } from "../entry.ts";
import { RaftError } from "../errors.ts";
import type { FSM } from "../fsm.ts";
import { LogImage } from "../memory/log-image.ts";
import { RaftNode, type RaftNodeConfig } from "../node/raft-node.ts";
import type { SessionResult } from "../node/sessions.ts";
import { ObservedFsm } from "./observed-fsm.ts";
import type { SimulationProfile } from "./profile.ts";
import type { Referee } from "./referee/referee.ts";
import { SnapshotHistory } from "./referee/snapshot-history.ts";
import { hold, Violation } from "./referee/violation.ts";
import type { SeededRandom } from "./seeded-random.ts";
import { SimDisk } from "./sim-disk.ts";
import { SimDiskMachine, type SimMachineFile } from "./sim-disk-machine.ts";
import { SimLogStore } from "./sim-log-store.ts";
import type { SimNetwork } from "./sim-network.ts";
import { type SimSnapshotFile, SimSnapshotStore } from "./sim-snapshot-store.ts";
import { type SimStableFile, SimStableStore } from "./sim-stable-store.ts";
import { SimProcess, type VirtualLoop } from "./virtual-loop.ts";

/** The dependencies of a {@link SimHost}. */
export interface SimHostDeps {
  readonly loop: VirtualLoop;
  readonly network: SimNetwork;
  readonly referee: Referee;
  readonly random: SeededRandom;
  /** Creates the workload's state machine. */
  readonly createMachine: () => FSM;
  /** Wraps a state machine in the sessions that the node drives. */
  readonly withSessions: (machine: FSM) => FSM<SessionResult<unknown>>;
  readonly profile: Pick<SimulationProfile, "addresses" | "onDisk" | "restoreMs">;
  /** Returns the client request that a command executed, if it took effect. */
  readonly requestOf: (data: Uint8Array, result: unknown) => string | undefined;
  readonly config: Omit<RaftNodeConfig, "id">;
}

/** A simulated machine with a disk. Its node can be started, crashed and restarted. */
export class SimHost {
  readonly id: NodeId;
  readonly disk: SimDisk;
  readonly #deps: SimHostDeps;
  #image = new LogImage();
  #stable: SimStableFile = { state: undefined };
  #snapshots: SimSnapshotFile[] = [];
  #machineFile: SimMachineFile = { image: undefined };
  #snapshotHistory: SnapshotHistory | undefined;
  #boots = 0;
  /** The last command that any of its state machines has had. */
  #revisionMax = 0;
  #moves = 0;
  /** The disk generation, which increases with each wipe. */
  #life = 0;
  #process: SimProcess | undefined;
  #node: RaftNode<SessionResult<unknown>> | undefined;
  #fsm: ObservedFsm<SessionResult<unknown>> | undefined;
  #machine: FSM | undefined;
  offsetMs = 0;
  rate = 1;
  /** Whether its disk was lost and the others may still refuse it. */
  wiped = false;

  constructor(id: NodeId, deps: SimHostDeps) {
    this.id = id;
    this.#deps = deps;
    this.disk = new SimDisk(deps.loop, deps.random.stream(`disk/${id}`));
  }

  /** Whether a process exists, even a paused one. */
  get up(): boolean {
    return this.#process !== undefined && this.#process.state !== "dead";
  }

  /** Whether it was ever started. */
  get used(): boolean {
    return this.#boots > 0;
  }

  /** Where its node is reached, in a run with addresses. */
  get address(): string | undefined {
    return this.#deps.profile.addresses ? simAddress(this.id, this.#moves) : undefined;
  }

  /** The newest membership on its disk that is known there to be committed. */
  get storedConf(): ConfState | undefined {
    const { entries, hardState } = this.#image;
    const entry = entries.findLast(({ type }) => type === "config");
    if (entry === undefined) return this.#snapshots.at(-1)?.meta.conf;
    return entry.index <= hardState!.commit ? decodeConfState(entry.data) : undefined;
  }

  get process(): SimProcess | undefined {
    return this.#process;
  }

  /** The node, while it runs. */
  get node(): RaftNode<SessionResult<unknown>> | undefined {
    return this.up && this.#node?.state === "running" ? this.#node : undefined;
  }

  /** The incarnation on its disk, once a node has stored its identity there. */
  get incarnation(): number | undefined {
    return this.#stable.state?.identity.incarnation;
  }

  /** Whether the durable hard state has the `joining` flag. */
  get joining(): boolean {
    return this.#image.hardState?.joining === true;
  }

  /** The membership that its node uses, or would use if it started now. Undefined if it has none. */
  get conf(): ConfState | undefined {
    const entry = this.#image.entries.findLast(({ type }) => type === "config");
    return (
      this.node?.status().conf ??
      (entry === undefined ? this.#snapshots.at(-1)?.meta.conf : decodeConfState(entry.data))
    );
  }

  /** Returns the incarnation that this node has recorded for a peer, if any. */
  met(id: NodeId): number | undefined {
    return this.#stable.state?.peers[id]?.incarnation;
  }

  /** The index of the last applied command, the history hash, and the state machine. */
  get state(): { revision: number; chain: string; machine: FSM } {
    return { revision: this.#fsm!.index, chain: this.#fsm!.chain, machine: this.#machine! };
  }

  /** Starts a process from the contents of the disk. */
  boot(): void {
    if (this.up) {
      return;
    }
    const { config, createMachine, loop, network, profile, random, referee, withSessions } = this.#deps;
    this.#boots++;
    const process = new SimProcess(this.id, this.#boots, loop);
    this.#process = process;
    this.setClock(this.offsetMs, this.rate);
    this.disk.attach(process);
    const machine = createMachine();
    this.#machine = machine;
    const stored = profile.onDisk
      ? new SimDiskMachine(machine, this.disk, this.#machineFile, random.stream(`machine/${process.name}`))
      : machine;
    this.#fsm = this.#observe(withSessions(stored), process);
    referee.booted(this.id, this.#life, this.#image);
    const { bootstrap, ...options } = config;
    const founded =
      this.#life === 0 && [...(bootstrap?.voters ?? []), ...(bootstrap?.learners ?? [])].includes(this.id);
    const node = new RaftNode<SessionResult<unknown>>(
      { ...options, id: this.id, address: this.address, ...(founded ? { bootstrap } : {}) },
      {
        fsm: this.#fsm,
        log: new SimLogStore(this.disk, this.#image, (batch) => referee.appending(this.id, batch)),
        stable: new SimStableStore(this.disk, this.#stable),
        snapshots: new SimSnapshotStore(this.disk, this.#snapshots),
        transport: network.transport(this.id, process),
        clock: process,
        random: random.stream(`node/${process.name}`),
      },
    );
    this.#node = node;
    node.on("failed", ({ error }) => this.#failed(process, error));
    node.on("snapshotTaken", (meta) => referee.later(() => referee.snapshotSeen(meta)));
    if (options.snapshotEveryEntries === undefined) this.#watchSnapshots(node);
    node.on("diverged", ({ index, ids }) =>
      referee.later(() => {
        throw new Violation("state machine safety", `the machines of ${ids} differ at ${index}`);
      }),
    );
    process.setImmediate(() => {
      node.start().catch((error) => this.#failed(process, RaftError.from(error)));
    });
  }

  /** Simulates a power failure. */
  crash(): void {
    if (!this.up) {
      return;
    }
    this.#process!.kill();
    this.#deps.network.disconnect(this.id);
    this.disk.crash();
  }

  /** Replaces the disk with an empty one. The host must be down. */
  wipe(): void {
    this.disk.wipe();
    this.#deps.network.forget(this.id);
    this.#image = new LogImage();
    this.#stable = { state: undefined };
    this.#snapshots = [];
    this.#machineFile = { image: undefined };
    this.#life++;
    this.wiped = true;
  }

  /** Gives it another address. The host must be down. */
  move(): void {
    this.#moves++;
  }

  setClock(offsetMs: number, rate: number): void {
    this.offsetMs = offsetMs;
    this.rate = rate;
    if (this.#process !== undefined) {
      this.#process.offsetMs = offsetMs;
      this.#process.rate = rate;
    }
  }

  /** Schedules work in the node's process. It is skipped if the node has stopped by then. */
  call(work: (node: RaftNode<SessionResult<unknown>>) => void): void {
    const { node } = this;
    if (node !== undefined) {
      this.#process!.setImmediate(() => {
        if (node.state === "running") {
          work(node);
        }
      });
    }
  }

  /** Requests a change of membership as in {@link call}, and reports whether it succeeded. */
  changeMembership(steps: readonly ConfChangeStep[], done?: (ok: boolean) => void): void {
    this.call((node) => {
      this.#deps.referee.changes.requested(this.#process!.now());
      node.changeMembership(steps).then(
        () => done?.(true),
        () => done?.(false),
      );
    });
  }

  /** Requests a snapshot as in {@link call}. */
  snapshot(): void {
    this.call((node) => {
      this.#snapshotHistory?.requested();
      node.snapshot().catch(() => undefined);
    });
  }

  /** Requests a promotion as in {@link call}. If it succeeds, the learner must have stored and applied what was committed before. */
  promote(learner: SimHost): void {
    const { referee } = this.#deps;
    this.call((node) => {
      const { committed } = node.status();
      const image = learner.#image;
      const { wiped } = learner;
      const { revision } = this.state;
      const check = (): void => {
        if (wiped || image !== learner.#image) return;
        hold(
          image.lastIndex >= committed,
          "liveness",
          () => `${learner.id} was promoted with ${image.lastIndex} of ${committed} entries`,
        );
        hold(
          learner.#revisionMax >= revision,
          "liveness",
          () => `${learner.id} was promoted before it had applied entry ${revision}`,
        );
      };
      node.promote(learner.id).then(
        () => referee.later(check),
        () => undefined,
      );
    });
  }

  #watchSnapshots(node: RaftNode<SessionResult<unknown>>): void {
    const { referee } = this.#deps;
    const history = new SnapshotHistory(referee.entries, referee.commits);
    this.#snapshotHistory = history;
    node.on("snapshotInstalled", () => referee.later(() => history.installed()));
    node.on("snapshotTaken", (meta) => {
      const before = node.status();
      referee.later(() => history.taken(meta, before, node.status().base.index));
    });
  }

  #observe(fsm: FSM<SessionResult<unknown>>, process: SimProcess): ObservedFsm<SessionResult<unknown>> {
    const { profile, referee, requestOf } = this.#deps;
    return new ObservedFsm(fsm, {
      applied: (entry, result, chain) => {
        this.#revisionMax = Math.max(this.#revisionMax, entry.index);
        const request = requestOf(entry.data, result);
        referee.later(() => {
          hold(
            referee.commits.term(entry.index) === entry.term,
            "state machine safety",
            () => `${this.id} applied ${entry.index}/${entry.term}, which is not committed`,
          );
          referee.machines.applied(entry, chain, request, result);
        });
      },
      restoring() {
        const { restoreMs } = profile;
        return restoreMs === undefined
          ? undefined
          : new Promise((resolve) => process.setTimeout(resolve, restoreMs));
      },
      restored: (index, chain) => {
        this.#revisionMax = Math.max(this.#revisionMax, index);
        referee.later(() => referee.machines.restored(index, chain));
      },
      chainAt: (index) => referee.machines.chainAt(index),
      // A state machine on disk loses the results for repeated commands when it restarts.
      comparable: (result) =>
        profile.onDisk && isRepeat(result as SessionResult<unknown>) ? "repeat" : result,
      broken: (message) =>
        referee.later(() => {
          throw new Violation("a snapshot is its log", `${this.id}: ${message}`);
        }),
    });
  }

  /** Restarts a node after a disk error, as a supervisor would. Any other failure is reported as a violation. */
  #failed(process: SimProcess, error: RaftError): void {
    const { loop, random, referee } = this.#deps;
    if (process !== this.#process || process.state === "dead") {
      return;
    }
    if (!DISK_CODES.has(error.code)) {
      referee.later(() => {
        throw new Violation(
          "no internal failure",
          `${this.id} stopped with ${error.code}: ${error.message}`,
          {
            cause: error,
          },
        );
      });
      return;
    }
    loop.schedule(random.between(100, 1000), () => {
      if (process === this.#process) {
        this.crash();
        this.boot();
      }
    });
  }
}

/** Returns the address of a host that has moved a number of times. */
export function simAddress(id: NodeId, moves = 0): string {
  return `${id}:${moves}`;
}

function isRepeat(result: SessionResult<unknown>): boolean {
  return result.kind === "unavailable" || (result.kind === "applied" && result.repeated);
}

const DISK_CODES: ReadonlySet<string> = new Set(["RAFT_STORAGE_FAILED", "RAFT_STORAGE_HUNG", "RAFT_STOPPED"]);
