import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Clock, monotonicNow, sleep, type Timer } from "@mon/base/internal";
import { EvaluatorState, type EvaluatorStatusSchema, type SyncAlertsResponse } from "@mon/proto/internal";
import { addGauges, type Logger } from "@mon/runtime";
import type { Registry } from "prom-client";
import type { AlertCluster } from "../alert-cluster.ts";
import { type Candidate, GroupOwners } from "./group-owners.ts";
import { Hold, type HoldCause } from "./hold.ts";
import { KnownGroups } from "./known-groups.ts";
import { type PeerEvaluator, PeerEvaluators } from "./peer-evaluators.ts";
import { RuleHealth } from "./rule-health.ts";

/** What a broker knows about its own ability to store samples. */
export interface WriteAvailability {
  /** Whether any current samples can be stored through this broker. It stays true if only some senders or shards are refused. */
  canStore(): boolean;
  /** Whether a shard of the store, or the brokers that hold some of the data, are unavailable. Default: never. */
  isDegraded?(): boolean;
  /** For how long the broker accepted no samples before it started; undefined for its first start. */
  downtimeMs(): number | undefined;
}

/** The dependencies of an {@link EvaluationCoordinator}. */
export interface EvaluationCoordinatorDeps {
  readonly nodeId: string;
  readonly cluster: AlertCluster | undefined;
  /** Without it, rules are never held. */
  readonly writes: WriteAvailability;
  /** Whether so many members are absent that query results are partial. */
  readonly lacksHolders: () => boolean;
  readonly everyMs: () => number;
  /** Called repeatedly while this broker is starting, if the stored series are known to be current. */
  readonly mayStart: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

const checkEveryMs = 500;
/** How long the brokers need to notice the same outage. */
const detectionMs = 2_500;
/** A partial result indicates a new failure if there was none for this long. */
const partialMemoryMs = 20_000;
const pauseMemoryMs = 300_000;

const holdReasons: Readonly<Record<HoldCause, string>> = {
  outage: "rules are held: no samples can be stored through this broker",
  backlog: "rules are held: the broker waits for the samples that senders have buffered",
};

/** Decides which groups this broker takes and whether it may evaluate them, from its own state and that of the others (ADR 42). */
export class EvaluationCoordinator {
  readonly health: RuleHealth = new RuleHealth(
    () => this.#lacksHolders,
    () => this.#lacksHolders || this.#deps.writes.isDegraded?.() === true,
  );
  readonly #deps: EvaluationCoordinatorDeps;
  readonly #peers: PeerEvaluators;
  readonly #owners = new GroupOwners();
  readonly #groups = new KnownGroups();
  #hold: Hold | undefined;
  #loggedCause: HoldCause | undefined;
  #timer: Timer | undefined;
  #phase: "starting" | "evaluating" | "stopping" = "starting";
  /** When this broker, or its previous process, could last evaluate rules. */
  #workingAtMs: number | undefined;
  #pause: { readonly fromMs: number; readonly toMs: number } | undefined;
  #partial = { firstMs: 0, lastMs: Number.NEGATIVE_INFINITY };

  constructor(deps: EvaluationCoordinatorDeps) {
    this.#deps = deps;
    this.#peers = new PeerEvaluators(deps.nodeId, deps.cluster, () => this.#nowMs);
  }

  /** What the other brokers are told. */
  get status(): MessageInitShape<typeof EvaluatorStatusSchema> {
    const { problems, partialRules } = this.health;
    return { state: this.#state, groups: this.#groups.hashes, problems, partialRules };
  }

  /** Describes this broker's hold during an outage or partial results, and the rules of all reachable brokers that get partial results, fail or are late. */
  get problems(): string[] {
    const rules = this.#partialRules;
    const backlog = rules > 0 && this.#hold?.cause === "backlog" ? [holdReasons.backlog] : [];
    const hold = this.health.heldGroups > 0 ? [holdReasons.outage] : backlog;
    const partial = `query results are partial, so ${rules} ${rules === 1 ? "rule" : "rules"} cannot resolve alerts or record series`;
    const others = new Set([this.health, ...this.#peers.reachable].flatMap(({ problems }) => problems));
    return [...hold, ...(rules > 0 ? [partial] : []), ...others];
  }

  /** Whether results may still be partial although no rule is counted, as during a hold or after a group has moved. */
  get mayBePartial(): boolean {
    return this.#hold?.cause !== undefined || this.#lacksHolders || this.health.mayBePartial;
  }

  /** Adds the metrics about the health of rules. */
  addTo(registry: Registry): void {
    this.health.addTo(registry);
    addGauges(
      registry,
      {
        name: "mon_rules_partial",
        help: "The rules of all reachable brokers that keep getting partial results, and so resolve no alerts and record nothing.",
        labelNames: [],
      },
      () => [[{}, this.#partialRules]],
    );
  }

  /** Changes whenever the groups in memory may have become outdated. They must then be restored before they are evaluated. */
  get revision(): number {
    return (this.#hold?.ends ?? 0) + this.#peers.reconnections;
  }

  /** The last period in which this broker evaluated no rules because of a restart or a hold, unless it ended long ago. */
  get recentPause(): { readonly beganAtMs: number; readonly endedMsAgo: number } | undefined {
    if (this.#pause === undefined) return undefined;
    const endedMsAgo = this.#nowMs - this.#pause.toMs;
    const beganAtMs = this.#deps.clock.now() - (this.#nowMs - this.#pause.fromMs);
    return endedMsAgo < pauseMemoryMs ? { beganAtMs, endedMsAgo } : undefined;
  }

  get hasDeparted(): boolean {
    return this.#deps.cluster?.hasDeparted === true;
  }

  /** Whether no samples can be stored through this broker. */
  get isOutage(): boolean {
    return this.#hold?.cause === "outage";
  }

  start(): void {
    const { writes, everyMs } = this.#deps;
    if (this.#phase === "stopping") return;
    const deps = {
      everyMs,
      canStore: () => writes.canStore(),
      peerReadyAtMs: () => this.#peers.readyAtMs,
      monotonicNow: () => this.#nowMs,
    };
    const downtimeMs = writes.downtimeMs();
    if (downtimeMs !== undefined) this.#workingAtMs = this.#nowMs - downtimeMs;
    this.#hold = new Hold(deps, downtimeMs);
    this.#check(this.#hold);
  }

  /** Ends the startup delay, so that the other brokers give this one its groups. */
  startEvaluating(): void {
    if (this.#phase === "starting") this.#phase = "evaluating";
  }

  /** Leaves all groups to the other brokers. */
  stop(): void {
    this.#phase = "stopping";
    this.#timer?.cancel();
  }

  addGroups(names: readonly string[]): void {
    this.#groups.add(names, this.#nowMs);
  }

  /** Call this before another broker is asked, and the returned function with the last part of its response. */
  asking(nodeId: string): (response: SyncAlertsResponse | undefined) => void {
    const askedAtMs = this.#nowMs;
    return (response) => {
      this.#peers.record(nodeId, response, askedAtMs);
      const isCurrent = this.#peers.readyAtMs >= askedAtMs && this.#hold?.cause === undefined;
      if (this.#phase === "starting" && isCurrent) this.#deps.mayStart();
    };
  }

  /** Returns why rules on the stored series must not be evaluated now, or undefined if they may. */
  holdReason({
    readsOnlyHostStates = false,
  }: {
    readonly readsOnlyHostStates?: boolean;
  } = {}): string | undefined {
    if (this.#phase === "stopping") return "rules are held: the broker is stopping";
    const cause = this.#hold?.cause;
    // The states of hosts do not need the store. A minority, however, does not learn of the reports that other brokers receive.
    if (cause === undefined || (readsOnlyHostStates && !this.#peers.isMinority)) return undefined;
    return holdReasons[cause];
  }

  /** Delays the first partial results, because they may be due to an outage that has not been noticed yet. */
  async awaitDetection(signal: AbortSignal): Promise<void> {
    if (this.#hold === undefined || this.#deps.cluster === undefined) return;
    const nowMs = this.#nowMs;
    if (nowMs - this.#partial.lastMs > partialMemoryMs) this.#partial.firstMs = nowMs;
    this.#partial.lastMs = nowMs;
    const leftMs = this.#partial.firstMs + detectionMs - nowMs;
    if (leftMs > 0) await sleep(this.#deps.clock, leftMs, signal);
  }

  /** Returns whether this broker takes the group or the periodic job with a name. */
  isOwn(name: string, { needsStore = true }: { readonly needsStore?: boolean } = {}): boolean {
    const { nodeId, cluster } = this.#deps;
    if (cluster === undefined) return true;
    const candidateOf = (id: string, state: EvaluatorState): Candidate => ({
      nodeId: id,
      state: state === EvaluatorState.HOLDING && !needsStore ? EvaluatorState.READY : state,
      isImpaired: cluster.impairmentOf(id) !== undefined,
    });
    this.#peers.followMembers();
    const others = this.#peers.reachable
      .filter(({ groups }) => !this.#groups.isMissingFrom(groups, name, this.#nowMs))
      .map((peer) => candidateOf(peer.nodeId, this.#stateOf(peer)));
    return (
      this.#owners.ownerOf(name, [candidateOf(nodeId, this.#state), ...others], cluster.state) === nodeId
    );
  }

  get #lacksHolders(): boolean {
    return this.#deps.lacksHolders();
  }

  get #partialRules(): number {
    return [this.health, ...this.#peers.reachable].reduce((sum, { partialRules }) => sum + partialRules, 0);
  }

  get #nowMs(): number {
    return monotonicNow(this.#deps.clock);
  }

  get #state(): EvaluatorState {
    if (this.#phase === "stopping" || this.hasDeparted) return EvaluatorState.STOPPING;
    if (this.#phase === "starting") return EvaluatorState.STARTING;
    return this.#hold?.cause === undefined ? EvaluatorState.READY : EvaluatorState.HOLDING;
  }

  /** A held broker keeps its groups until it knows that the outage has spared another one. */
  #stateOf({ state = this.#state, askedAtMs }: PeerEvaluator): EvaluatorState {
    const mayBeHeld = this.#hold?.cause !== undefined && askedAtMs < this.#hold.sinceMs + detectionMs;
    return state === EvaluatorState.READY && mayBeHeld ? EvaluatorState.HOLDING : state;
  }

  #check(hold: Hold): void {
    const { clock, logger } = this.#deps;
    hold.check();
    const { cause } = hold;
    if (this.#phase === "evaluating" && cause === undefined) this.#workingAtMs = this.#nowMs;
    else if (this.#workingAtMs !== undefined) this.#pause = { fromMs: this.#workingAtMs, toMs: this.#nowMs };
    if (this.#phase === "evaluating" && cause !== this.#loggedCause) {
      logger.info(cause === undefined ? "rules are evaluated again" : holdReasons[cause]);
      this.#loggedCause = cause;
    }
    this.#timer = clock.setTimeout(() => this.#check(hold), checkEveryMs);
  }
}
