import type { ConfChangeStep } from "../conf-change.ts";
import type { NodeId } from "../entry.ts";
import { cutLinks, type Fault, LEADER } from "./fault.ts";
import type { SimCluster } from "./sim-cluster.ts";
import type { SimHost } from "./sim-host.ts";
import type { SimNetwork } from "./sim-network.ts";
import type { VirtualLoop } from "./virtual-loop.ts";

/** Injects faults into a cluster, and ends each one after its duration. */
export class FaultInjector {
  readonly #loop: VirtualLoop;
  readonly #network: SimNetwork;
  readonly #cluster: SimCluster;
  #stopped = false;

  constructor(loop: VirtualLoop, network: SimNetwork, cluster: SimCluster) {
    this.#loop = loop;
    this.#network = network;
    this.#cluster = cluster;
  }

  /** Stops injecting faults. The caller must undo those that are still active. */
  stop(): void {
    this.#stopped = true;
  }

  /** Injects a fault. Returns false if it was skipped. */
  inject(fault: Fault): boolean {
    if (this.#stopped) {
      return false;
    }
    switch (fault.kind) {
      case "crash":
        this.#crash(this.#cluster.target(fault.node), fault.forMs);
        return true;
      case "stop":
        this.#stop(this.#cluster.target(fault.node), fault.forMs);
        return true;
      case "move":
        return this.#move(this.#cluster.target(fault.node), fault.forMs);
      case "pause": {
        const { process } = this.#cluster.target(fault.node);
        process?.pause();
        this.#loop.schedule(fault.forMs, () => process?.resume());
        return true;
      }
      case "wipe":
        return this.#wipe(this.#cluster.target(fault.node), fault.forMs);
      case "replace": {
        const { forMs, node: id, wiped } = fault;
        const done = !wiped || this.#wipe(this.#cluster.target(id), forMs / 4);
        if (done) {
          this.#retryChange({ kind: "remove", id }, CHANGE_ATTEMPTS, () => {
            this.#loop.schedule(forMs, () => this.#retryChange({ kind: "addVoter", id }, CHANGE_ATTEMPTS));
          });
        }
        return done;
      }
      case "disk": {
        const { disk } = this.#cluster.target(fault.node);
        disk.state = fault.state;
        this.#loop.schedule(fault.forMs, () => {
          disk.state = "fine";
        });
        return true;
      }
      case "skew":
        this.#cluster.target(fault.node).setClock(fault.offsetMs, fault.rate);
        return true;
      case "partition":
        this.#partition(cutLinks(fault.shape, this.#aim(fault), fault.apart), fault.forMs);
        return true;
      case "swizzle":
        this.#swizzle(fault.nodes, fault.opening, fault.forMs);
        return true;
      case "transfer":
        this.#anyLeader().call((node) => {
          node.transferLeadership(fault.node).catch(() => undefined);
        });
        return true;
      case "change":
        this.#change(fault.steps);
        return true;
      case "snapshot":
        this.#cluster.target(fault.node).snapshot();
        return true;
      case "promote":
        this.#anyLeader().promote(this.#cluster.target(fault.node));
        return true;
      default:
        return fault satisfies never;
    }
  }

  #anyLeader(): SimHost {
    return this.#cluster.target(LEADER);
  }

  /** Requests a membership change, and starts the nodes that it adds. */
  #change(steps: readonly ConfChangeStep[]): void {
    if (this.#stopped) {
      return;
    }
    for (const { id, kind } of steps) {
      const host = this.#cluster.target(id);
      if (kind !== "remove" && !host.used) {
        host.boot();
      }
    }
    this.#anyLeader().changeMembership(steps.map((step) => this.#withAddress(step)));
  }

  #withAddress(step: ConfChangeStep): ConfChangeStep {
    const { address } = this.#cluster.target(step.id);
    return step.kind === "remove" || address === undefined ? step : { ...step, address };
  }

  /** Retries a membership change until it succeeds or the attempts run out. */
  #retryChange(step: ConfChangeStep, attempts: number, then: () => void = () => undefined): void {
    if (this.#stopped || attempts === 0) {
      return;
    }
    const again = (): void => {
      this.#loop.schedule(CHANGE_RETRY_MS, () => this.#retryChange(step, attempts - 1, then));
    };
    const leader = this.#anyLeader();
    if (leader.node === undefined) {
      again();
    } else {
      leader.changeMembership([this.#withAddress(step)], (ok) => (ok ? then() : again()));
    }
  }

  #crash(host: SimHost, forMs: number): void {
    if (host.up) {
      this.#bootAfter(host, forMs);
      host.crash();
    }
  }

  /** Moves a host, but only if all members have stored the last move. Two members that both move cannot find each other. */
  #move(host: SimHost, forMs: number): boolean {
    const { members } = this.#cluster;
    const isKnown = members.every(({ storedConf }) =>
      members.every(({ id, address }) => storedConf?.addresses?.[id] === address),
    );
    if (!host.up || host.address === undefined || !isKnown) {
      return false;
    }
    this.#crash(host, forMs);
    host.move();
    return true;
  }

  #stop(host: SimHost, forMs: number): void {
    if (host.up) {
      this.#bootAfter(host, forMs);
      host.call((node) => {
        // A paused process runs this late, possibly during recovery, when no more faults may happen.
        if (!this.#stopped) {
          node.stop().catch(() => undefined);
        }
      });
    }
  }

  /**
   * Wipes a host's disk, but only if every membership in use keeps a quorum and all other nodes know the host's
   * incarnation. A node that has never met the host could not tell the wiped one from the original.
   */
  #wipe(host: SimHost, forMs: number): boolean {
    if (!host.up || host.wiped || !this.#cluster.isMet(host) || !this.#cluster.canLose(host)) {
      return false;
    }
    this.#crash(host, forMs);
    host.wipe();
    return true;
  }

  /** Restarts a host after a delay, unless it was restarted meanwhile. Once faults have stopped, the caller restarts it. */
  #bootAfter(host: SimHost, afterMs: number): void {
    const { process } = host;
    this.#loop.schedule(afterMs, () => {
      if (host.process === process && !this.#stopped) {
        host.crash();
        host.boot();
      }
    });
  }

  /** Returns the nodes in the order that defines the partition, with the leader first if the fault targets it. */
  #aim({ aimed, nodes }: Extract<Fault, { kind: "partition" }>): readonly NodeId[] {
    const leader = aimed ? this.#cluster.leader()?.id : undefined;
    return leader === undefined ? nodes : [leader, ...nodes.filter((id) => id !== leader)];
  }

  #partition(links: readonly (readonly [NodeId, NodeId])[], forMs: number): void {
    for (const [from, to] of links) {
      this.#network.block(from, to);
    }
    this.#loop.schedule(forMs, () => {
      for (const [from, to] of links) {
        this.#network.unblock(from, to);
      }
    });
  }

  #swizzle(nodes: readonly NodeId[], opening: readonly NodeId[], forMs: number): void {
    const gapMs = forMs / (2 * nodes.length);
    for (const [at, id] of nodes.entries()) {
      this.#loop.schedule(at * gapMs, () => {
        for (const { id: other } of this.#stopped ? [] : this.#cluster.hosts) {
          this.#network.clog(id, other);
          this.#network.clog(other, id);
        }
      });
    }
    for (const [at, id] of opening.entries()) {
      this.#loop.schedule(forMs / 2 + (at + 1) * gapMs, () => {
        for (const { id: other } of this.#cluster.hosts) {
          this.#network.unclog(id, other);
          this.#network.unclog(other, id);
        }
      });
    }
  }
}

const CHANGE_ATTEMPTS = 30;
const CHANGE_RETRY_MS = 100;
