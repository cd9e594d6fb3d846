import {
  RaftError,
  type RaftMetrics,
  RaftNode,
  type RaftNodeConfig,
  RaftSupervisor,
  type Status,
} from "@mon/raft";
import { systemClock as clock } from "@mon/raft-connect";
import { LevelStorage } from "@mon/raft-level";
import { KeyValueMachine, type WriteOutcome } from "./key-value-machine.ts";
import { ListeningTransport } from "./listening-transport.ts";
import type { MemberOptions } from "./member-options.ts";

const random = { next: Math.random };

/** The response to a Status call. */
export interface MemberStatus {
  readonly id: string;
  /** Undefined while the node is waiting to restart after a disk failure. */
  readonly raft: Status | undefined;
  /** The metrics of the current node. `appends` counts synced batches. */
  readonly metrics: Readonly<RaftMetrics> | undefined;
  readonly keys: number;
  readonly revision: number;
  /** Equal on members that applied the same writes. */
  readonly hash: string;
  /** How often the node was restarted after a failure. */
  readonly restarts: number;
}

/** One cluster member: Raft node, storage, transport and state machine. A supervisor restarts them after a disk failure. */
export class Member {
  readonly #options: MemberOptions;
  readonly #supervisor: RaftSupervisor<readonly WriteOutcome[]>;
  #machine = new KeyValueMachine();
  #restarts = 0;

  /** @param log - receives one line for each event */
  constructor(options: MemberOptions, log: (line: string) => void) {
    this.#options = options;
    const create = (): RaftNode<readonly WriteOutcome[]> => this.#create(log);
    this.#supervisor = new RaftSupervisor({ create, clock, backoffMsMin: 200, backoffMsMax: 2_000 });
    this.#supervisor.on("retrying", ({ delayMs, error }) => {
      this.#restarts++;
      log(`retrying in ${delayMs} ms: ${error.code} ${error.message}`);
    });
    this.#supervisor.on("started", () => log("started"));
  }

  /** The state machine of the current node. */
  get machine(): KeyValueMachine {
    return this.#machine;
  }

  /** @throws {RaftError} RAFT_STOPPED if no node is running */
  get node(): RaftNode<readonly WriteOutcome[]> {
    const { node } = this.#supervisor;
    if (node === undefined) throw new RaftError("RAFT_STOPPED", "expected a node that runs, got none");
    return node;
  }

  /** @param gaveUp - called when the node fails with an error that a retry cannot fix */
  async start(gaveUp: (error: RaftError) => void): Promise<void> {
    this.#supervisor.on("gaveUp", ({ error }) => gaveUp(error));
    await this.#supervisor.start();
  }

  async stop(): Promise<void> {
    await this.#supervisor.stop();
  }

  status(): MemberStatus {
    const { node } = this.#supervisor;
    return {
      id: this.#options.id,
      raft: node?.status(),
      metrics: node?.metrics,
      keys: this.#machine.size,
      revision: this.#machine.revision,
      hash: this.#machine.hash(),
      restarts: this.#restarts,
    };
  }

  #create(log: (line: string) => void): RaftNode<readonly WriteOutcome[]> {
    const { directory, id, joins, peers, times, voters, snapshots } = this.#options;
    const fsm = new KeyValueMachine();
    this.#machine = fsm;
    const { log: entries, snapshots: images, stable } = new LevelStorage({ directory });
    const { host, port } = peers.get(id)!;
    const addressOf = (peer: string): string | undefined => {
      const address = peers.get(peer);
      return address === undefined ? undefined : `http://${address.host}:${address.port}`;
    };
    const transport = new ListeningTransport(host, port, { addressOf, clock, random });
    const bootstrap: Pick<RaftNodeConfig, "bootstrap"> = joins ? {} : { bootstrap: { voters } };
    const node = new RaftNode<readonly WriteOutcome[]>(
      { id, clusterId: "key-value", ...bootstrap, ...times, ...snapshots },
      { fsm, log: entries, stable, snapshots: images, transport, clock, random },
    );
    node.on("leaderChanged", ({ leaderId, term }) => log(`term ${term}: leader ${leaderId ?? "unknown"}`));
    node.on("diverged", ({ ids, index }) => log(`diverged at ${index}: ${ids.join(", ")}`));
    node.on("snapshotInstalled", ({ index }) => log(`snapshot installed: ${index}`));
    node.on("configChanged", ({ conf, index }) => log(`members at ${index}: ${conf.voters.join(", ")}`));
    return node;
  }
}
