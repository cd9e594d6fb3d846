import { Code, ConnectError } from "@connectrpc/connect";
import { nextQueryTurn } from "@mon/base/node";
import { ApiError, parseSelectors, SeriesSelection } from "@mon/query-node";
import type { TimeRange } from "@mon/store";
import type { ExportDeps } from "./export-deps.ts";
import { ExportReader } from "./export-reader.ts";
import type { Descriptions, Format } from "./format.ts";

/** What a caller wants to export. */
export interface ExportOrder {
  /** PromQL selectors; none selects all series. */
  readonly selectors: readonly string[];
  readonly range: TimeRange;
  readonly createFormat: (descriptions: Descriptions) => Format;
  /** Called with each reason why data cannot be read. Without this callback, missing data fails the export. */
  readonly onMissing?: ((reason: string) => void) | undefined;
  /** Aborted when the caller has gone. */
  readonly signal: AbortSignal;
}

/** The next bytes of an export. They end at a line break. */
export interface ExportChunk {
  readonly bytes: Buffer;
  /** The samples that have been read so far. */
  readonly samples: number;
  /** The estimated share that has been read, from 0 to 1. */
  readonly progress: number;
}

const chunkLength = 131_072;
/** An export keeps files and memory of the stores in use, so it ends when its caller reads nothing for this long. */
const stallMsMax = 600_000;

/**
 * Streams an export. It reads only as fast as the caller consumes the chunks, and yields at least one.
 *
 * @throws {ConnectError} DATA_LOSS if samples cannot be read; UNAVAILABLE; DEADLINE_EXCEEDED
 * @throws errors that `ApiError.from` converts, for an invalid request and for failures of the store
 */
export async function* streamExport(deps: ExportDeps, order: ExportOrder): AsyncGenerator<ExportChunk> {
  const chunks = chunksOf(deps, order);
  let isStalled = false;
  const giveUp = (): void => {
    isStalled = true;
    // The caller learns of the stall when it reads again, and has no use for another error.
    chunks.return(undefined).catch(() => {});
  };
  try {
    for await (const chunk of chunks) {
      const timer = setTimeout(giveUp, stallMsMax).unref();
      try {
        yield chunk;
      } finally {
        clearTimeout(timer);
      }
    }
  } catch (error) {
    if (deps.draining.aborted)
      throw new ConnectError("the export is incomplete: the broker is stopping", Code.Unavailable);
    throw order.signal.aborted ? new ConnectError("the export was cancelled", Code.Canceled) : error;
  }
  if (isStalled)
    throw new ConnectError(
      `the export is incomplete: the client read nothing for ${stallMsMax / 60_000} minutes`,
      Code.DeadlineExceeded,
    );
}

async function* chunksOf(deps: ExportDeps, order: ExportOrder): AsyncGenerator<ExportChunk> {
  const { range, onMissing = failForMissing } = order;
  if (range.endMs < range.startMs)
    throw new ApiError("bad_data", `invalid parameter "end": end timestamp must not be before start time`);
  const selection = new SeriesSelection(parseSelectors(order.selectors));
  const signal = AbortSignal.any([order.signal, deps.draining]);
  const leave = await deps.exportLimiter.wait(AbortSignal.any([signal, AbortSignal.timeout(deps.timeoutMs)]));
  try {
    using memory = deps.runner?.openAccount("client");
    const format = order.createFormat(await deps.descriptions.read(signal));
    const nowMs = Math.round(deps.clock.now());
    const kept = { startMs: nowMs - deps.longestRetentionMs(), endMs: nowMs };
    const { mergesHosts } = format;
    const reader = new ExportReader(deps.source.view(), {
      selection,
      range,
      kept,
      mergesHosts,
      onMissing,
      memory,
      signal,
    });
    let text = format.head;
    for await (const section of reader.sections()) {
      for (const piece of format.write(section)) {
        text += piece;
        if (text.length < chunkLength) continue;
        yield { bytes: Buffer.from(text), samples: reader.samples, progress: reader.progress };
        text = "";
        await nextQueryTurn(signal);
        signal.throwIfAborted();
      }
    }
    yield { bytes: Buffer.from(text + format.tail), samples: reader.samples, progress: 1 };
  } finally {
    leave();
  }
}

function failForMissing(reason: string): never {
  throw new ConnectError(`the export is incomplete: ${reason}`, Code.DataLoss);
}
