import { assertOptionNames, type Clock, type Timer } from "@mon/base/internal";
import { answerWithin } from "./answer-within.ts";
import { Autoscaler } from "./autoscaler.ts";
import type { BrokerLoad } from "./broker-load.ts";
import type { BrokerProvider, ProviderCallOptions } from "./broker-provider.ts";
import { isOver, type ScalingAction } from "./scaling-action.ts";
import type { ScalingCommand } from "./scaling-command.ts";
import { isNews, type ScalingDecision } from "./scaling-decision.ts";
import type { ScalingState } from "./scaling-fsm.ts";
import { resolveScalingOptions, type ScalingOptions, scalingOptionNames } from "./scaling-options.ts";
import {
  defaultScalingRunnerOptions,
  type ScalingMembers,
  ScalingRunner,
  type ScalingRunnerOptions,
} from "./scaling-runner.ts";
import { type Candidate, victimOf } from "./victim.ts";

/** A broker on the ring. */
export interface ScaledBroker extends BrokerLoad {
  readonly zone: string;
  readonly isHealthy: boolean;
  readonly isLeader: boolean;
  /** Whether it can hand over its data. A broker that is down and has its own store cannot. */
  readonly canLeave: boolean;
}

export interface ScaledCluster {
  readonly brokers: readonly ScaledBroker[];
  readonly replicationFactor: number;
  /** The number of voters that Raft needs. */
  readonly voters: number;
}

export interface ClusterScalerDeps {
  readonly clock: Clock;
  readonly provider: BrokerProvider;
  readonly members: ScalingMembers;
  readonly cluster: () => ScaledCluster;
  /** The replicated state, as this broker has applied it. */
  readonly state: () => ScalingState;
  /** Replicates a command. Resolves when it is applied on this broker, rejects when it was refused or the outcome is unknown. */
  readonly propose: (command: ScalingCommand, options: ProviderCallOptions) => Promise<void>;
  /**
   * Returns the id for a new broker. It has to be unique among all clusters of the provider.
   *
   * @param begun - the total number of actions started so far
   */
  readonly nameOf: (begun: number) => string;
  /** Transfers leadership. It is called when the leader is the only broker that can be removed. */
  readonly stepDown: (options: ProviderCallOptions) => Promise<void>;
  /** Called with errors; the scaler tries again. Must not throw. */
  readonly onFault?: (error: unknown, action?: ScalingAction) => void;
}

export interface ClusterScalerOptions extends ScalingOptions, ScalingRunnerOptions {
  /** The interval between decisions. Default 15,000 ms. */
  readonly everyMs: number;
}

/**
 * Scales a cluster from its leader: observes the brokers, decides on their number, replicates the decision, and carries it out.
 * All state is in the replicated {@link ScalingState}, so the next leader continues the work. Scaling begins when the cluster has
 * reached its minimum once, or when a number is set manually.
 *
 *     created ──start──▶ scaling ──stop──▶ stopped
 *
 * Create one for each term, and start it after all entries of earlier terms are applied.
 */
export class ClusterScaler {
  readonly #deps: ClusterScalerDeps;
  #options: OwnOptions;
  readonly #autoscaler: Autoscaler;
  readonly #runner: ScalingRunner;
  readonly #stopped = new AbortController();
  #deciding: Promise<void> | undefined;
  #pause: Timer | undefined;

  /** @throws {RangeError} naming the option that is out of range */
  constructor(deps: ClusterScalerDeps, options: Partial<ClusterScalerOptions> = {}) {
    this.#deps = deps;
    this.#options = ownOptionsOf(options);
    this.#autoscaler = new Autoscaler(only(options, scalingOptionNames));
    const { clock, provider, members, state, propose, onFault } = deps;
    this.#runner = new ScalingRunner(
      {
        clock,
        provider,
        members,
        actions: () => state().actions,
        propose: (action, call) => propose({ kind: "advance", action }, call),
        onFault: (action, error) => onFault?.(error, action),
      },
      only(options, runnerOptionNames),
    );
  }

  /**
   * Replaces the options. The history of the windows and running actions stay.
   *
   * @throws {RangeError} naming the option that is out of range; then the old options stay
   */
  configure(options: Partial<ClusterScalerOptions>): void {
    const { everyMs } = this.#options;
    this.#options = ownOptionsOf(options);
    this.#autoscaler.configure(only(options, scalingOptionNames));
    this.#runner.configure(only(options, runnerOptionNames));
    // A running decision schedules the next one itself.
    if (this.#options.everyMs !== everyMs && this.#pause !== undefined) this.#schedule();
  }

  /** Idempotent. */
  start(): void {
    if (this.#deciding !== undefined || this.#stopped.signal.aborted) return;
    this.#runner.start();
    this.#begin();
  }

  /** Cancels running calls, and waits for them. Idempotent. */
  async stop(): Promise<void> {
    this.#stopped.abort(new Error("the scaler was stopped"));
    this.#pause?.cancel();
    await Promise.all([this.#deciding, this.#runner.stop()]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #begin(): void {
    this.#pause = undefined;
    this.#deciding = this.#decide()
      .catch((error: unknown) => {
        if (!this.#stopped.signal.aborted) this.#deps.onFault?.(error);
      })
      .then(() => this.#schedule());
  }

  #schedule(): void {
    if (this.#stopped.signal.aborted) return;
    this.#pause?.cancel();
    this.#pause = this.#deps.clock.setTimeout(() => this.#begin(), this.#options.everyMs);
  }

  async #decide(): Promise<void> {
    const { clock, cluster, state, propose, stepDown } = this.#deps;
    const { pause, manual, revision, begun, actions, decisions } = state();
    const open = actions.filter((action) => !isOver(action));
    const busy = new Set(open.map(({ nodeId }) => nodeId));
    const { brokers, replicationFactor, voters } = cluster();
    const settled = brokers.filter(({ nodeId }) => !busy.has(nodeId));
    // An administrator starts the first brokers of a cluster, and some may still be starting.
    if (decisions.length === 0 && manual === undefined && settled.length < this.#options.minBrokers) return;
    const nowMs = clock.now();
    let decision = this.#autoscaler.decide({
      nowMs,
      loads: settled,
      replicationFactor,
      voters,
      pause,
      manual,
      creating: open.filter(({ kind }) => kind === "out").length,
      removing: open.filter(({ kind }) => kind === "in").length,
      changes: actions.map(({ kind, begunMs }) => ({ atMs: begunMs, brokers: kind === "out" ? 1 : -1 })),
    });
    const added = decision.desired - decision.current;
    const nodeIds = added > 0 ? await this.#newBrokerIds(added, begun, busy) : [];
    if (added < 0) {
      const victim = await this.#victim(settled);
      if (victim?.isLeader) return await this.#within((call) => stepDown(call));
      if (victim === undefined) decision = withoutVictim(decision);
      else nodeIds.push(victim.nodeId);
    }
    if (nodeIds.length === 0 && !isNews(decision, decisions.at(-1))) return;
    const first =
      added > 0 ? ({ kind: "out", state: "planned" } as const) : ({ kind: "in", state: "cordoned" } as const);
    const begins = nodeIds.map(
      (nodeId, i): ScalingAction => ({
        ...first,
        // The key is derived from a broker id, so it is also unique among all clusters.
        key: `${this.#deps.nameOf(begun + i)}-${first.kind}`,
        nodeId,
        begunMs: nowMs,
        sinceMs: nowMs,
        step: 0,
        attempts: 0,
      }),
    );
    await this.#within((call) => propose({ kind: "decide", revision, decision, actions: begins }, call));
    if (begins.length > 0) this.#runner.hurry();
  }

  async #newBrokerIds(count: number, begun: number, busy: ReadonlySet<string>): Promise<string[]> {
    const { provider, nameOf } = this.#deps;
    if (provider.edge === undefined) return Array.from({ length: count }, (_, i) => nameOf(begun + i));
    // With a fixed order, brokers are added one at a time, because the next id is known only once this broker exists.
    const { next } = await this.#within((call) => provider.edge!(call));
    return busy.has(next) ? [] : [next];
  }

  /**
   * The broker to remove; the leader only if there is no other. Brokers that the provider did not create cannot be removed.
   */
  async #victim(brokers: readonly ScaledBroker[]): Promise<Candidate | undefined> {
    const { provider } = this.#deps;
    const provided = new Set(await this.#within((call) => provider.list(call)));
    const edge = provider.edge && (await this.#within((call) => provider.edge!(call)));
    if (edge !== undefined && edge.last === undefined) return undefined;
    const candidates = brokers.map(({ agentConnections = 0, ...broker }) => ({
      ...broker,
      agentConnections,
      isProtected: !provided.has(broker.nodeId) || !broker.canLeave,
    }));
    const victim = victimOf(candidates, edge?.last);
    if (victim !== undefined) return victim;
    const asFollowers = candidates.map((candidate) => ({ ...candidate, isLeader: false }));
    return candidates.find(({ nodeId }) => nodeId === victimOf(asFollowers, edge?.last)?.nodeId);
  }

  #within<T>(call: (options: ProviderCallOptions) => Promise<T>): Promise<T> {
    const { clock } = this.#deps;
    return answerWithin(
      { timeoutMs: this.#options.callTimeoutMs, clock, signal: this.#stopped.signal },
      call,
    );
  }
}

/** The options that the scaler uses itself. */
type OwnOptions = Pick<ClusterScalerOptions, "everyMs" | "callTimeoutMs" | "minBrokers">;

const runnerOptionNames = Object.keys(defaultScalingRunnerOptions);

function only(
  options: Partial<ClusterScalerOptions>,
  names: readonly string[],
): Partial<ClusterScalerOptions> {
  return Object.fromEntries(Object.entries(options).filter(([name]) => names.includes(name)));
}

function ownOptionsOf(options: Partial<ClusterScalerOptions>): OwnOptions {
  assertOptionNames("ClusterScaler", options, ["everyMs", ...scalingOptionNames, ...runnerOptionNames]);
  const { everyMs = 15_000, callTimeoutMs = defaultScalingRunnerOptions.callTimeoutMs } = options;
  const { minBrokers } = resolveScalingOptions(only(options, scalingOptionNames));
  return { everyMs, callTimeoutMs, minBrokers };
}

function withoutVictim(decision: ScalingDecision): ScalingDecision {
  return { ...decision, desired: decision.current, reasons: [...decision.reasons, "NoneRemovable"] };
}
