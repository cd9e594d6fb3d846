import { fitsPattern } from "@mon/cluster";
import { createRing } from "@mon/hashring";
import { ShareDecision } from "@mon/proto";
import type { AgentReach } from "./agent-reach.ts";

/** What the division of targets needs to know about an agent. */
export interface Candidate {
  readonly id: string;
  /** The ids of the targets that it has discovered, in its own order. */
  readonly targets: ReadonlySet<string>;
  /** The hosts that it may write. */
  readonly hostPattern: string;
  readonly isLeaving: boolean;
  /** Undefined if the agent or its broker is older than 0.5.0. Such an agent neither tries targets nor follows their moves. */
  readonly reach?: AgentReach | undefined;
}

/** The agent that scrapes a target. The times are monotonic. */
export interface Owner {
  readonly id: string;
  /** Since when the target has had this owner, and since when it has had any. */
  readonly sinceMs: number;
  readonly ownedMs: number;
}

/** A target's id is its host, a space, and a hash of its labels. */
export function hostOf(target: string): string {
  return target.slice(0, target.indexOf(" "));
}

export function mayScrape({ targets, hostPattern }: Candidate, target: string): boolean {
  return targets.has(target) && fitsPattern(hostPattern, hostOf(target));
}

/**
 * Divides the targets of one scrape group among its live agents. A target goes to the first agent on the hash ring that may scrape it,
 * and is not cut off from it. Brokers that know the same agents therefore compute the same plan.
 */
export class GroupPlan {
  readonly owners: ReadonlyMap<string, Owner>;
  readonly #decisions = new Map<string, Uint8Array>();
  readonly #eligible: (target: string) => Candidate[];

  constructor(agents: readonly Candidate[], previous: GroupPlan | undefined, nowMs: number) {
    const byId = new Map(agents.map((agent) => [agent.id, agent]));
    const ring = createRing({ members: agents.map(({ id }) => ({ id })), allowCollidingIds: true });
    this.#eligible = (target) =>
      ring
        .owners(target, ring.size)
        .map((id) => byId.get(id)!)
        .filter((agent) => mayScrape(agent, target));
    const choose = (target: string): string | undefined => {
      const first = byId.get(ring.owner(target)!)!;
      const isCutOff = ({ reach }: Candidate): boolean => reach?.cutOff.has(target) === true;
      if (!first.isLeaving && mayScrape(first, target) && !isCutOff(first)) return first.id;
      const eligible = this.#eligible(target);
      const staying = eligible.filter(({ isLeaving }) => !isLeaving);
      const usual = staying[0] ?? eligible[0];
      if (usual === undefined || !isCutOff(usual)) return usual?.id;
      return (staying.find((agent) => agent.reach !== undefined && !isCutOff(agent)) ?? usual).id;
    };
    const owners = new Map<string, Owner>();
    for (const target of new Set(agents.flatMap(({ targets }) => [...targets]))) {
      const id = choose(target);
      const before = previous?.owners.get(target);
      if (id !== undefined)
        owners.set(
          target,
          before?.id === id ? before : { id, sinceMs: nowMs, ownedMs: before?.ownedMs ?? nowMs },
        );
    }
    this.owners = owners;
  }

  /** Returns the ids of the agents that may scrape a target, in the order of the ring. */
  eligibleFor(target: string): string[] {
    return this.#eligible(target).map(({ id }) => id);
  }

  /** Returns a {@link ShareDecision} for each of an agent's targets. */
  decisionsFor(agent: Candidate): Uint8Array {
    const decide = (target: string): ShareDecision => {
      if (this.owners.get(target)?.id === agent.id) return ShareDecision.SCRAPE;
      return mayScrape(agent, target) ? ShareDecision.STAND_BY : ShareDecision.FORBIDDEN;
    };
    if (!this.#decisions.has(agent.id)) this.#decisions.set(agent.id, Uint8Array.from(agent.targets, decide));
    return this.#decisions.get(agent.id)!;
  }
}
