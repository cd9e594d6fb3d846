import { type ClusterState, type ConfiguredRing, type IdleSetting, idleSettings } from "@mon/cluster";
import type { Heartbeats } from "./heartbeats.ts";
import type { HealthReport } from "./member-health.ts";
import type { SplitWatch } from "./split-watch.ts";

interface OwnStatusDeps {
  readonly nodeId: string;
  readonly state: () => ClusterState;
  /** Returns undefined until the broker knows its cluster. */
  readonly heartbeats: () => Heartbeats | undefined;
  readonly storeClockProblem: () => string | undefined;
  readonly configuredRing: ConfiguredRing;
}

/** This broker's own status in its cluster: whether the others accept it and agree with its clock, and which of them it reaches. */
export class OwnStatus {
  readonly #deps: OwnStatusDeps;

  constructor(deps: OwnStatusDeps) {
    this.#deps = deps;
  }

  /** The reason why no write may be acknowledged now: the broker was removed, has stalled, or has a wrong clock (R11). */
  get refusal(): string | undefined {
    if (this.exclusion !== undefined) return "the other brokers refuse this one";
    if (this.#heartbeats?.isDoubtful === true)
      return "this broker's process stalled, and no other broker has confirmed since that it is still a member";
    return this.clockProblem;
  }

  /** Whether a {@link refusal} after a stall is likely to end with the next heartbeat. */
  get expectsConfirmation(): boolean {
    return this.#heartbeats?.expectsConfirmation === true;
  }

  /** The reason that the other brokers give for refusing this one, as after its removal. It is undefined while they accept it. */
  get exclusion(): string | undefined {
    return this.#heartbeats?.exclusion;
  }

  /** Whether this broker has left the cluster or is refused by it. Its view of the cluster is then no longer kept up to date. */
  get hasDeparted(): boolean {
    return (
      this.exclusion !== undefined || this.#deps.state().members.get(this.#deps.nodeId)?.state === "left"
    );
  }

  /** A message if this clock is too far from the median of the peers' clocks or, without peers, from the store's clock. */
  get clockProblem(): string | undefined {
    if (this.#heartbeats?.hasComparedClocks !== true) return this.#deps.storeClockProblem();
    const { skewMs } = this;
    if (skewMs === undefined) return undefined;
    return `this clock is ${Math.round(skewMs / 1_000)} s from the median of the other brokers'`;
  }

  /** How far this clock is from the median of the others', when it is too far (R11). */
  get skewMs(): number | undefined {
    return this.#heartbeats?.skewMs;
  }

  /** The total time for which this process has stalled, in milliseconds. */
  get stalledMs(): number {
    return this.#heartbeats?.stalledMs ?? 0;
  }

  /** What this broker's heartbeat responses say about its own health and that of the others. */
  get healthReport(): HealthReport | undefined {
    return this.#heartbeats?.health.report;
  }

  /** Counters of network partitions and second leaders. It is undefined until heartbeats have started. */
  get splits(): SplitWatch | undefined {
    return this.#heartbeats?.splits;
  }

  /** The members that have not responded to this broker for 10 seconds. */
  get unreachableNodeIds(): string[] {
    return this.#heartbeats?.unreachableNodeIds ?? [];
  }

  /** How many connections from other members to running ones are failing now. */
  get brokenLinks(): number {
    return this.#heartbeats?.brokenLinks ?? 0;
  }

  /** Keys of this broker's configuration that have no effect, because the cluster has agreed on something else. */
  get idleSettings(): readonly IdleSetting[] {
    return idleSettings(this.#deps.state(), this.#deps.nodeId, this.#deps.configuredRing);
  }

  get #heartbeats(): Heartbeats | undefined {
    return this.#deps.heartbeats();
  }
}
