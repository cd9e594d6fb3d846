import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type ConnectRouter, type ServiceImpl } from "@connectrpc/connect";
import type { BrokerConfig } from "@mon/config";
import type { AdminService, PendingRetentionSchema } from "@mon/proto";
import type { MemberGate } from "@mon/rpc";
import { addGauge, type Logger, Recurring } from "@mon/runtime";
import type { Registry } from "prom-client";
import { type GraceCluster, GracePeers } from "./grace-peers.ts";
import type { GracePeriod } from "./grace-period.ts";
import { consequenceOf, type PendingRetention, withSeriesLoss } from "./pending.ts";
import type { RetentionRecord } from "./record.ts";
import type { SeriesLoss } from "./series-loss.ts";
import type { Survey } from "./survey.ts";

/** What a {@link GraceNode} needs of the broker that it runs in. */
export interface GraceNodeDeps {
  readonly brokerId: string;
  /** Returns the grace period of the store in use, which a migration may replace, or undefined if that store has none. */
  readonly grace: () => GracePeriod | undefined;
  /** Undefined for a standalone broker. */
  readonly cluster: GraceCluster | undefined;
  /** The time that ages are counted from, in milliseconds since the Unix epoch. */
  readonly now: () => number;
  /** Why the clock cannot be trusted; undefined when it can. */
  readonly clockProblem: () => string | undefined;
  /** Whether the broker has the newest configuration version, and that version needs no confirmation. */
  readonly isConfigSettled: () => boolean;
  /** Called when the retention in force may have changed. */
  readonly changed: () => void;
  /** Starts to delete what is past retention. @param isRequested - whether an operator has asked this broker for it */
  readonly deleteNow: (isRequested: boolean) => void;
  readonly logger: Logger;
}

/** A pending retention as it is shown and sent. */
export type PendingMessage = MessageInitShape<typeof PendingRetentionSchema> & {
  readonly summary: string;
  readonly consequence: string;
};

type SeriesLosses = Map<string, SeriesLoss | undefined>;

/** Records are read and exchanged in every period until the broker has created its own record, and then in every tenth. */
const periodMs = 1_000;
const periodsPerRound = 10;
/** How long the estimate of a pending retention is used before the store is surveyed again. */
const surveyAgeMsMax = 600_000;

/** Runs the retention grace period in a broker: stores and exchanges records, reports pending changes, and applies them on request. */
export class GraceNode {
  readonly service: Pick<ServiceImpl<typeof AdminService>, "applyRetention"> = {
    applyRetention: ({ dryRun }) => this.#apply(dryRun),
  };
  readonly #deps: GraceNodeDeps;
  readonly #peers: GracePeers | undefined;
  readonly #rounds: Recurring = new Recurring(() => this.#tick(), periodMs);
  #isStarted = false;
  #periodsLeft = 0;
  /** Rounds run one after another, so that records are written in order. */
  #lastRound: Promise<unknown> = Promise.resolve();
  #survey: Survey | undefined;
  /** The estimates that belong to {@link #survey}, by the summary of the change. */
  #seriesLosses: SeriesLosses = new Map();
  #pending: readonly PendingRetention[] = [];
  /** The record that the last round saw. */
  #seen: RetentionRecord | undefined;
  #problem: string | undefined;

  constructor(deps: GraceNodeDeps) {
    this.#deps = deps;
    const { brokerId, cluster } = deps;
    const grace = deps.grace();
    this.#peers =
      cluster !== undefined && grace?.isShared === false
        ? new GracePeers(brokerId, cluster, grace)
        : undefined;
  }

  /** Whether the broker knows all earlier retentions that apply to its data. Until then, retention must not delete anything. */
  get isKnown(): boolean {
    const grace = this.#deps.grace();
    if (grace === undefined) return true;
    return grace.isLoaded && (grace.record !== undefined || (this.#peers?.hasExchanged ?? true));
  }

  /** The shorter retentions that wait for the end of their grace period. */
  get pending(): PendingMessage[] {
    return this.#messagesOf(this.#pending);
  }

  /** Returns what {@link pending} would be with another configuration. It changes nothing. */
  async preview({ store: config }: BrokerConfig): Promise<PendingMessage[]> {
    const grace = this.#deps.grace();
    if (grace === undefined || grace.pending(undefined, { config }).length === 0) return [];
    return this.#messagesOf(await estimate(grace, await surveyOf(grace), { config }));
  }

  addMetrics(registry: Registry): void {
    addGauge(
      registry,
      "mon_retention_pending_timestamp_seconds",
      "When a shorter retention takes effect and deletes data; 0 when none is pending.",
      () => (this.#pending[0]?.effectiveAtMs ?? 0) / 1_000,
    );
  }

  /** Registers `RetentionPeerService` on the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    this.#peers?.routes(router, gate, () => {
      if (this.#deps.grace()?.record !== this.#seen) this.wake();
    });
  }

  /** Starts driving the grace period of the store in use. Call it again after a switch to another store. */
  start(): void {
    const { cluster, now, clockProblem, isConfigSettled } = this.#deps;
    this.#deps.grace()?.use({
      now,
      mayExpire: () => clockProblem() === undefined && isConfigSettled(),
      mayBegin: () => isConfigSettled() && (this.#peers?.hasExchanged ?? true),
      isMember: (id) => (cluster?.state.members.get(id)?.state ?? "left") !== "left",
    });
    this.#isStarted = true;
    this.#seen = undefined;
    this.wake();
  }

  /** Triggers a round now, for example after a configuration change. */
  wake(): void {
    this.#periodsLeft = 0;
    if (this.#isStarted) this.#rounds.wake();
  }

  async stop(): Promise<void> {
    await this.#rounds.stop();
    await this.#lastRound;
  }

  async #tick(): Promise<void> {
    if (--this.#periodsLeft > 0 && this.#deps.grace()?.record !== undefined) return;
    this.#periodsLeft = periodsPerRound;
    await this.#round();
  }

  /** Never rejects. @returns the members that did not respond */
  #round(): Promise<string[]> {
    const round = this.#lastRound.then(async () => {
      const grace = this.#deps.grace();
      if (grace === undefined) return [];
      // The record is stored first: peers may take seconds to time out.
      await this.#synchronize(grace);
      const absent = (await this.#peers?.exchange()) ?? [];
      grace.advance();
      await this.#report(grace);
      if (this.#peers !== undefined) await this.#synchronize(grace);
      return absent;
    });
    this.#lastRound = round;
    return round;
  }

  async #synchronize(grace: GracePeriod): Promise<void> {
    try {
      await grace.read();
      await grace.write();
      this.#problem = undefined;
    } catch (error) {
      // The record in memory stays in force, and the next round tries again. A restart before then begins a new grace period.
      const problem = error instanceof Error ? error.message : String(error);
      if (problem !== this.#problem) this.#deps.logger.warn({ err: error }, "could not record the retention");
      this.#problem = problem;
    }
  }

  /** Updates what is pending, and acts on grace periods that have begun or ended. */
  async #report(grace: GracePeriod): Promise<void> {
    const { brokerId, now, changed, deleteNow, logger } = this.#deps;
    const before = this.#pending;
    const isNew = ({ summary }: PendingRetention): boolean => before.every((old) => old.summary !== summary);
    const found = grace.pending(undefined);
    if (found.length === 0) this.#survey = undefined;
    else if (found.some(isNew) || now() - (this.#survey?.atMs ?? 0) > surveyAgeMsMax) {
      this.#survey = await surveyOf(grace);
      this.#seriesLosses = new Map();
    }
    this.#pending = await estimate(grace, this.#survey, {}, this.#seriesLosses);
    const begun = this.#pending.filter((each) => each.brokerId === brokerId && isNew(each));
    for (const { summary, consequence } of this.#messagesOf(begun))
      logger.warn(
        `${summary}: ${consequence}; restore the previous value to keep the data, or run monctl store apply-retention to delete it now`,
      );

    const seen = this.#seen;
    const { record } = grace;
    this.#seen = record;
    if (record === undefined || record === seen) return;
    changed();
    // A change usually reaches all brokers at once, so their records are read again soon.
    this.#periodsLeft = 0;
    const isOver = seen?.holds.some(
      ({ sinceMs, untilMs }) => sinceMs <= record.appliedAtMs || untilMs <= now(),
    );
    if (seen === undefined || record.holds.length >= seen.holds.length) return;
    logger.info(isOver ? "the shorter retention is in force" : "the shorter retention is no longer pending");
    if (isOver) deleteNow(false);
  }

  async #apply(isDryRun: boolean): Promise<{ applied: PendingMessage[]; absentBrokerIds: string[] }> {
    const { clockProblem, isConfigSettled, deleteNow } = this.#deps;
    const problem = isConfigSettled()
      ? clockProblem()
      : "the configuration may still change: run monctl config status, and confirm a version that waits for it";
    if (problem !== undefined) throw new ConnectError(problem, Code.FailedPrecondition);
    if (!this.#isStarted) throw new ConnectError("the broker is starting", Code.Unavailable);
    const absentBrokerIds = await this.#round();
    const grace = this.#deps.grace();
    if (!this.isKnown) throw new ConnectError("the earlier retention is not known yet", Code.Unavailable);
    if (grace === undefined || this.#pending.length === 0) return { applied: [], absentBrokerIds };
    const applied = this.#messagesOf(await estimate(grace, await surveyOf(grace), { isApplied: true }));
    if (isDryRun) return { applied, absentBrokerIds };
    grace.apply();
    deleteNow(true);
    return { applied, absentBrokerIds: await this.#round() };
  }

  #messagesOf(pending: readonly PendingRetention[]): PendingMessage[] {
    const nowMs = this.#deps.now();
    return pending.map((each) => ({
      brokerId: each.brokerId,
      summary: each.summary,
      consequence: consequenceOf(each, nowMs),
      effectiveAtMs: BigInt(each.effectiveAtMs),
      ...(each.loss !== undefined && { bytes: BigInt(each.loss.bytes), share: each.loss.share }),
      ...(each.loss?.series !== undefined && { series: BigInt(each.loss.series) }),
    }));
  }
}

/** Lists what is pending, with the series that it affects. @param known - earlier estimates; new ones are added */
async function estimate(
  grace: GracePeriod,
  survey: Survey | undefined,
  options: Parameters<GracePeriod["pending"]>[1],
  known: SeriesLosses = new Map(),
): Promise<PendingRetention[]> {
  const pending = grace.pending(survey, options);
  if (survey === undefined) return pending;
  return await Promise.all(
    pending.map(async (each) => {
      // Without this estimate, the notice still says that data will be deleted.
      if (!known.has(each.summary))
        known.set(each.summary, await grace.seriesLoss(survey, each).catch(() => undefined));
      return withSeriesLoss(each, survey, known.get(each.summary));
    }),
  );
}

/** @returns undefined when the store cannot be read; its status says why, and the amount is left out */
function surveyOf(grace: GracePeriod): Promise<Survey | undefined> {
  return grace.survey().catch(() => undefined);
}
