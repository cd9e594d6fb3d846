import { setImmediate as nextTurn } from "node:timers/promises";
import { Code, ConnectError } from "@connectrpc/connect";
import { Backoff, type Clock, hostIdFromAddress, sleep } from "@mon/base/internal";
import type { CheckedSender } from "@mon/intake";
import {
  type DescribeMetrics,
  type HistogramSeries,
  metricTypes,
  type Outcome,
  type ProtocolIntake,
} from "@mon/intake";
import { type Caller, ConcurrencyLimiter, stopping } from "@mon/rpc";
import { type FamilyMetadata, MalformedInput, type SeriesSamples } from "../formats/series-samples.ts";
import { type KnownReplicas, replicaLabelRemover } from "../ha/stored-labels.ts";
import { hostLabelValueOf } from "../host-labels.ts";
import { HistogramBuffer } from "./histogram-buffer.ts";
import type { ImportTally } from "./import-tally.ts";
import { type ImportPart, SeriesBuffer } from "./series-buffer.ts";

/** Dependencies of {@link Importer}. */
export interface ImporterDeps {
  /** Takes history, with the validation rules of remote write and `exactTimestamps`. It must accept 1 MiB at a time. */
  readonly intake: ProtocolIntake;
  /** With it, series lose their replica label as in remote write. An import takes no part in elections. */
  readonly haPairs?: KnownReplicas;
  readonly describe: DescribeMetrics;
  /** Maximum bytes of series that one import buffers before it stores them. */
  readonly bufferBytesMax: number;
  readonly clock: Clock;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
}

/** The caller of an import. */
export type ImportCaller = Pick<Caller, "name" | "mayReportFor" | "assertAllowed"> &
  Partial<Pick<Caller, "address">> & {
    /** Set by the importer once it has removed the replica label of an HA pair. */
    readonly hasReplicas?: boolean;
  };

/** Maximum number of concurrent imports; further ones wait. Together with the buffer size, this bounds their total memory. */
const importsMax = 4;
/** Maximum number of parts that one import has in flight to the store. A live report waits behind at most this many. */
const pendingPartsMax = 4;
/** The number of samples that an import reads before it yields to the event loop. */
const turnSamplesMax = 50_000;
/** A sender cannot resend part of a stream, so the broker itself retries refused writes, for about 20 seconds. */
const retry = { attemptsMax: 8, msMin: 250, msMax: 5_000 } as const;

/** Stores history. Its series belong to the same hosts as if they had come by remote write. */
export class Importer {
  readonly #deps: ImporterDeps;
  readonly #limiter = new ConcurrencyLimiter(importsMax, "imports");

  constructor(deps: ImporterDeps) {
    this.#deps = deps;
  }

  /** The host that a series belongs to. */
  hostOf({ hostId, labels }: SeriesSamples, caller: Pick<Caller, "name">): string {
    return hostId || hostIdFromAddress(hostLabelValueOf(labels)) || hostIdFromAddress(caller.name);
  }

  /**
   * Stores all series of a source, which is read only as fast as the store accepts them.
   *
   * @param tally - receives the counts of the samples, even if the import fails
   * @throws {MalformedInput} from the source, after the preceding series are stored
   * @throws {ConnectError} UNAVAILABLE if the store keeps refusing or the broker stops; other codes if the import is cancelled
   *   or the caller loses access
   */
  async run(
    source: AsyncIterable<SeriesSamples> | Iterable<SeriesSamples>,
    caller: ImportCaller,
    tally: ImportTally,
    signal: AbortSignal,
  ): Promise<void> {
    const leave = await this.#limiter.wait(signal);
    using buffer = new SeriesBuffer();
    const histograms = new HistogramBuffer();
    const flushHistograms = (): Promise<void> =>
      this.#flushHistograms(histograms.drain(), caller, tally, signal);
    const flush = (): Promise<void> => this.#flush(buffer, caller, tally, signal).then(flushHistograms);
    try {
      let turnSamples = 0;
      const asStored = await replicaLabelRemover(this.#deps.haPairs);
      for await (const series of asStored(source)) {
        if (series.isOfReplica && !caller.hasReplicas) caller = { ...caller, hasReplicas: true };
        const hostId = this.hostOf(series, caller);
        buffer.add(hostId, series);
        histograms.add(hostId, series);
        if (histograms.isFull) await flushHistograms();
        if (series.metadata !== undefined) this.#describe(series.metadata);
        if (buffer.bytes >= this.#deps.bufferBytesMax) await flush();
        // A series costs about as much as a hundred samples.
        turnSamples += series.values.length + 100;
        if (turnSamples < turnSamplesMax) continue;
        turnSamples = 0;
        await nextTurn();
      }
      await flush();
    } catch (error) {
      if (error instanceof MalformedInput) await flush();
      throw error;
    } finally {
      leave();
    }
  }

  #describe(metadata: FamilyMetadata): void {
    this.#deps.describe([
      { ...metadata, type: metricTypes.find((type) => type === metadata.type) ?? "unknown" },
    ]);
  }

  async #flush(
    buffer: SeriesBuffer,
    caller: ImportCaller,
    tally: ImportTally,
    signal: AbortSignal,
  ): Promise<void> {
    const pending: { readonly part: ImportPart; readonly submitted: Promise<Outcome> }[] = [];
    const settleOldest = async (): Promise<void> => {
      const { part, submitted } = pending.shift()!;
      const outcome = await submitted;
      this.#assertStored(outcome.refusals[0]?.message);
      tally.add(part, outcome);
      assertWanted(caller, signal);
    };
    const failed = new AbortController();
    const ended = AbortSignal.any([signal, this.#deps.draining, failed.signal]);
    try {
      for (const part of buffer.drain()) {
        pending.push({ part, submitted: this.#submit(part, caller, ended) });
        if (pending.length === pendingPartsMax) await settleOldest();
        await nextTurn();
      }
      while (pending.length > 0) await settleOldest();
    } catch (error) {
      // The parts in flight still read the buffer, which is freed next.
      failed.abort();
      await Promise.all(pending.map(({ submitted }) => submitted));
      throw error;
    }
  }

  /** Submits a part until nothing of it is refused, or the attempts are used up. Never rejects. */
  async #submit({ tables }: ImportPart, caller: ImportCaller, ended: AbortSignal): Promise<Outcome> {
    const options = { mayReportFor: caller.mayReportFor, sender: senderOf(caller) };
    const submit = (): Promise<Outcome> => this.#deps.intake.submitTables(tables, options);
    return await this.#retrying(submit, ({ refusals }) => refusals.length > 0, ended);
  }

  async #flushHistograms(
    series: readonly HistogramSeries[],
    caller: ImportCaller,
    tally: ImportTally,
    signal: AbortSignal,
  ): Promise<void> {
    if (series.length === 0) return;
    const { intake, draining } = this.#deps;
    const outcome = await this.#retrying(
      () => intake.submitHistograms(series, { mayReportFor: caller.mayReportFor, sender: senderOf(caller) }),
      ({ refusal }) => refusal !== undefined,
      AbortSignal.any([signal, draining]),
    );
    this.#assertStored(outcome.refusal);
    tally.addHistograms(outcome);
    assertWanted(caller, signal);
    await nextTurn();
  }

  #assertStored(refusal: string | undefined): void {
    if (this.#deps.draining.aborted) throw stopping();
    if (refusal !== undefined) throw new ConnectError(refusal, Code.Unavailable);
  }

  async #retrying<Result>(
    submit: () => Promise<Result>,
    isRefused: (result: Result) => boolean,
    ended: AbortSignal,
  ): Promise<Result> {
    let result = await submit();
    const backoff = new Backoff(retry);
    for (let attempt = 1; attempt < retry.attemptsMax && isRefused(result); attempt++) {
      // The sleep rejects only when the signal aborts.
      await sleep(this.#deps.clock, backoff.next(), ended).catch(() => {});
      if (ended.aborted) break;
      result = await submit();
    }
    return result;
  }
}

/** The histories of two replicas may overlap in one series, so those keep the greater value (R4). */
function senderOf({ address = "", hasReplicas }: ImportCaller): CheckedSender {
  return { protocol: "import", address, conflictCheck: hasReplicas ? undefined : "always" };
}

/** @throws {ConnectError} if the import was cancelled, or the caller has lost access */
function assertWanted(caller: ImportCaller, signal: AbortSignal): void {
  if (signal.aborted) throw new ConnectError("the import was cancelled", Code.Canceled);
  caller.assertAllowed();
}
