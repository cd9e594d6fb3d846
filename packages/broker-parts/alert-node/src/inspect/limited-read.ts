import { Code, ConnectError } from "@connectrpc/connect";
import { nextQueryTurn } from "@mon/base/node";
import { formatDuration } from "@mon/config";
import type { QueryOptions, SeriesSource } from "@mon/promql";
import type { ConcurrencyLimiter } from "@mon/rpc";
import type { StoredSeries } from "../shared-reads.ts";
import { originalLabels } from "../stored-names.ts";

/** The limits of queries. They are read for each call, because they can change. */
export interface QueryLimits {
  readonly samplesMax: number;
  readonly timeoutMs: number;
  readonly limiter?: Pick<ConcurrencyLimiter, "wait">;
}

/** The data source of an API call, and the limits on reading it. */
export interface ReadLimits {
  readonly series: () => Promise<StoredSeries>;
  readonly limits: QueryLimits;
  /** Aborted when the broker begins to stop. */
  readonly draining: AbortSignal;
}

/** The stored series for one call. It counts as one running query until it is closed. */
export interface LimitedRead extends StoredSeries {
  /** The options for the call's queries. */
  readonly options: QueryOptions & { readonly signal: AbortSignal };
  /** Reads the series of alerts, with the label names that their rules gave them. */
  readonly alertSource: SeriesSource;
  /** Returns an explanation if the call has timed out, and otherwise undefined. */
  readonly timeoutReason: () => string | undefined;
  close(): void;
}

/** Waits for a slot in the query limiter. @throws {ConnectError} UNAVAILABLE when too many queries are waiting */
export async function openRead(
  { series, limits, draining }: ReadLimits,
  gone: AbortSignal,
): Promise<LimitedRead> {
  const { samplesMax, timeoutMs, limiter } = limits;
  const timeout = AbortSignal.timeout(timeoutMs);
  const signal = AbortSignal.any([gone, draining, timeout]);
  const { source, missing } = await series();
  const leave = await limiter?.wait(signal);
  return {
    source,
    missing,
    options: { signal, samplesMax, breathe: () => nextQueryTurn(signal) },
    alertSource: alertSourceOf(source, samplesMax, signal),
    timeoutReason: () =>
      timeout.aborted ? `it took longer than query.timeoutMs (${formatDuration(timeoutMs)})` : undefined,
    close: () => leave?.(),
  };
}

/** Runs a call that reads the alert history. @throws {ConnectError} DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, UNAVAILABLE */
export async function withRead<Result>(
  limits: ReadLimits,
  gone: AbortSignal,
  work: (read: LimitedRead) => Promise<Result>,
): Promise<Result> {
  let read: LimitedRead | undefined;
  try {
    read = await openRead(limits, gone);
    return await work(read);
  } catch (error) {
    if (error instanceof ConnectError) throw error;
    const late = read?.timeoutReason();
    const reason = late ?? (error instanceof Error ? error.message : String(error));
    const code = late === undefined ? Code.Unavailable : Code.DeadlineExceeded;
    throw new ConnectError(`could not read the alert history: ${reason}`, code, undefined, undefined, error);
  } finally {
    read?.close();
  }
}

/** Validates a request's time range and caps its end at now. @throws {ConnectError} INVALID_ARGUMENT */
export function rangeFrom(
  request: { readonly startMs: bigint; readonly endMs: bigint },
  nowMs: number,
): { readonly startMs: number; readonly endMs: number } {
  const [startMs, endMs] = [Number(request.startMs), Number(request.endMs) || nowMs];
  if (startMs >= 0 && startMs < endMs) return { startMs, endMs: Math.min(endMs, nowMs) };
  const message = `expected start_ms to be at least 0 and before end_ms (${endMs}), got ${startMs}`;
  throw new ConnectError(message, Code.InvalidArgument);
}

function alertSourceOf(source: SeriesSource, samplesMax: number, signal: AbortSignal): SeriesSource {
  let samples = 0;
  return {
    async *select(request) {
      for await (const batch of source.select({ ...request, signal })) {
        signal.throwIfAborted();
        for (const { values } of batch) samples += values.length;
        if (samples > samplesMax) {
          const message = `the alert history has more samples than query.samplesMax (${samplesMax}): choose a shorter range`;
          throw new ConnectError(message, Code.ResourceExhausted);
        }
        yield batch.map((series) => ({ ...series, labels: originalLabels(series.labels) }));
      }
    },
  };
}
