import { type ConfState, isMember } from "../conf-state.ts";
import type { NodeId } from "../entry.ts";
import { LEADER } from "./fault.ts";
import type { CommitHistory } from "./referee/commit-history.ts";
import type { SeededRandom } from "./seeded-random.ts";
import type { SimHost } from "./sim-host.ts";

/** The hosts of a simulation, with queries about the cluster as a whole. */
export class SimCluster {
  readonly hosts: readonly SimHost[];
  readonly #byId: ReadonlyMap<NodeId, SimHost>;
  readonly #commits: CommitHistory;

  constructor(hosts: readonly SimHost[], commits: CommitHistory) {
    this.hosts = hosts;
    this.#byId = new Map(hosts.map((host) => [host.id, host]));
    this.#commits = commits;
  }

  /** The machine of a node. */
  host(id: NodeId): SimHost | undefined {
    return this.#byId.get(id);
  }

  /**
   * Returns the host that a fault targets. It falls back to the first host if there is no leader or the id is unknown.
   */
  target(id: NodeId): SimHost {
    return (id === LEADER ? this.leader() : this.#byId.get(id)) ?? this.hosts[0]!;
  }

  /** Returns the leader with the highest term, if any. */
  leader(): SimHost | undefined {
    let best: { host: SimHost; term: number } | undefined;
    for (const host of this.hosts) {
      const status = host.node?.status();
      if (status?.role === "leader" && status.term > (best?.term ?? 0)) {
        best = { host, term: status.term };
      }
    }
    return best?.host;
  }

  /** The committed members whose disks have not been wiped. */
  get members(): SimHost[] {
    const { conf } = this.#commits;
    return this.hosts.filter(({ id, wiped }) => conf !== undefined && isMember(conf, id) && !wiped);
  }

  /** Returns whether every other host that was ever started has recorded this host's current incarnation. */
  isMet(host: SimHost): boolean {
    return this.hosts.every(
      (other) => other === host || !other.used || other.met(host.id) === host.incarnation,
    );
  }

  /** Returns whether the running nodes with intact disks form a quorum of every membership in use. */
  hasQuorum(): boolean {
    return this.#isQuorum(this.hosts.filter(({ node, wiped }) => node !== undefined && !wiped));
  }

  /** Returns whether the others could elect a leader if this host lost its disk. Joining nodes do not count. */
  canLose(lost: SimHost): boolean {
    return this.#isQuorum(
      this.hosts.filter((host) => host.used && !host.wiped && !host.joining && host !== lost),
    );
  }

  /**
   * Picks as many random hosts as can be down together: the remaining hosts with intact disks must form a quorum of every
   * membership that one of them uses.
   */
  minority(random: SeededRandom): ReadonlySet<SimHost> {
    let left = random.shuffle(this.hosts.filter(({ used, wiped }) => used && !wiped));
    const away = new Set<SimHost>();
    for (const host of left) {
      const rest = left.filter((other) => other !== host);
      const confs = rest.flatMap(({ conf }) => conf ?? []);
      if (this.#isQuorum(rest, confs)) {
        away.add(host);
        left = rest;
      }
    }
    return away;
  }

  #isQuorum(
    hosts: readonly SimHost[],
    confs: readonly ConfState[] = hosts.flatMap(({ node }) => node?.status().conf ?? []),
  ): boolean {
    const { conf: committed } = this.#commits;
    return [...confs, ...(committed === undefined ? [] : [committed])].every(({ voters, votersOutgoing }) =>
      [voters, votersOutgoing].every(
        (half) => half.length === 0 || hosts.filter(({ id }) => half.includes(id)).length > half.length / 2,
      ),
    );
  }

  /** Clears the `wiped` flag of hosts that have been removed, since they may now rejoin with a new incarnation. */
  clearRemovedWipes(): void {
    const { conf } = this.#commits;
    for (const host of this.hosts) {
      if (host.wiped && conf !== undefined && !isMember(conf, host.id)) {
        host.wiped = false;
      }
    }
  }
}
