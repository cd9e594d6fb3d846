/** Converts the calls of `EvaluatePart` and their results to and from their wire form. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { SeriesSamples } from "@mon/promql";
import type { HistogramRun } from "@mon/promql/histograms";
import type {
  EvaluatePartRequest,
  EvaluatePartRequestSchema,
  EvaluatePartResponse,
  EvaluatePartResponseSchema,
  QueryPartHistograms,
  QueryPartHistogramsSchema,
} from "@mon/proto/internal";
import { packRuns } from "@mon/store/internal";
import { unpackSeries } from "../queries/packed-series.ts";
import { resultBytes } from "../queries/task.ts";
import type { EvaluatedPart, PartCall } from "./part-call.ts";

export type PartResponse = MessageInitShape<typeof EvaluatePartResponseSchema>;

/** A message is sent once its series take this much memory. */
const messageBytes = 1024 * 1024;

/** @param nodeId - the id of this broker */
export function requestOf(
  nodeId: string,
  { part, share, isRule, timeoutMs, replicaLagMsMax = 0 }: PartCall,
): MessageInitShape<typeof EvaluatePartRequestSchema> {
  const { query, at, lookBackMs, subqueryStepMs, expression, grid, totalsOnly } = part;
  const { hostIds, instances, copy } = share;
  return {
    nodeId,
    query,
    ...(typeof at === "number" ? { startMs: at } : at),
    lookBackMs,
    subqueryStepMs,
    expressionStart: expression.start,
    expressionEnd: expression.end,
    gridStartMs: grid.startMs,
    gridStepMs: grid.stepMs,
    gridCount: grid.count,
    totalsOnly: [...totalsOnly],
    hostIds: hostIds.join(" "),
    instances: JSON.stringify(instances),
    ...(copy && {
      copy: {
        epoch: BigInt(copy.epoch),
        storeMark: copy.storeMark,
        keptFromMs: copy.keptFromMs,
        ...(copy.differing && {
          differingStartMs: copy.differing.startMs,
          differingEndMs: copy.differing.endMs,
        }),
      },
    }),
    isRule,
    timeoutMs,
    replicaLagMsMax,
  };
}

/** @param nodeId - the id of this broker */
export function callOf(nodeId: string, request: EvaluatePartRequest): Omit<PartCall, "signal" | "onLong"> {
  const { query, startMs, endMs, stepMs, lookBackMs, subqueryStepMs, totalsOnly, copy } = request;
  return {
    part: {
      query,
      at: stepMs === 0 ? startMs : { startMs, endMs, stepMs },
      lookBackMs,
      subqueryStepMs,
      expression: { start: request.expressionStart, end: request.expressionEnd },
      grid: { startMs: request.gridStartMs, stepMs: request.gridStepMs, count: request.gridCount },
      totalsOnly,
    },
    share: {
      nodeId,
      hostIds: request.hostIds.split(" "),
      instances: JSON.parse(request.instances),
      copy: copy && {
        epoch: Number(copy.epoch),
        storeMark: copy.storeMark,
        keptFromMs: copy.keptFromMs,
        differing:
          copy.differingStartMs === undefined
            ? undefined
            : { startMs: copy.differingStartMs, endMs: copy.differingEndMs },
      },
    },
    isRule: request.isRule,
    timeoutMs: request.timeoutMs,
    replicaLagMsMax: request.replicaLagMsMax,
  };
}

export function* responsesOf({
  series,
  warnings,
  infos,
  samplesUsed,
  samplesRead,
  cpuMs,
  lagMs = 0,
}: EvaluatedPart): Generator<PartResponse> {
  const batch: SeriesSamples[] = [];
  let bytes = 0;
  for (const one of series) {
    batch.push(one);
    bytes += resultBytes([one]);
    if (bytes < messageBytes) continue;
    yield responseOf(batch.splice(0));
    bytes = 0;
  }
  const counts = { samplesUsed: BigInt(samplesUsed), samplesRead: BigInt(samplesRead), cpuMs };
  yield responseOf(batch, { warnings: [...warnings], infos: [...infos], ...counts, lagMs });
}

function responseOf(series: readonly SeriesSamples[], summary?: PartResponse["summary"]): PartResponse {
  const { layout, numbers } = packRuns(series);
  return {
    keys: series.map(({ labels }) => `${labels.key}\n`).join(""),
    layout: new Uint8Array(layout.buffer),
    numbers: new Uint8Array(numbers.buffer),
    histograms: series.flatMap(({ histograms = [] }, index) =>
      histograms.map((run) => runMessage(index, run)),
    ),
    ...(summary && { summary }),
  };
}

export function seriesOf(
  { keys, layout, numbers, histograms }: EvaluatePartResponse,
  signal: AbortSignal,
): Promise<SeriesSamples[]> {
  const bySeries = Map.groupBy(histograms, ({ series }) => series);
  const packed = {
    keys: keys.split("\n").slice(0, -1),
    layout: new Int32Array(aligned(layout)),
    numbers: new Float64Array(aligned(numbers)),
    histograms: new Map(Array.from(bySeries, ([index, runs]) => [index, runs.map(runOf)])),
  };
  return unpackSeries(packed, signal);
}

function runMessage(series: number, run: HistogramRun): MessageInitShape<typeof QueryPartHistogramsSchema> {
  const { layout, timestampsMs, counts, sums, zeroCounts, buckets, resetHints } = run;
  const columns = [timestampsMs, counts, sums, zeroCounts, ...buckets];
  const numbers = new Float64Array(columns.length * counts.length);
  for (const [i, column] of columns.entries()) numbers.set(column, i * counts.length);
  return {
    series,
    schema: layout.schema,
    zeroThreshold: layout.zeroThreshold,
    customBounds: [...layout.customBounds],
    positiveIndexes: [...layout.positiveIndexes],
    negativeIndexes: [...layout.negativeIndexes],
    resetHints,
    columns: new Uint8Array(numbers.buffer),
  };
}

function runOf(message: QueryPartHistograms): HistogramRun {
  const { schema, zeroThreshold, customBounds, positiveIndexes, negativeIndexes, resetHints } = message;
  const buffer = aligned(message.columns);
  const column = (index: number): Float64Array =>
    new Float64Array(buffer, 8 * index * resetHints.length, resetHints.length);
  return {
    layout: { schema, zeroThreshold, customBounds, positiveIndexes, negativeIndexes },
    resetHints: new Uint8Array(resetHints),
    timestampsMs: column(0),
    counts: column(1),
    sums: column(2),
    zeroCounts: column(3),
    buckets: [...positiveIndexes, ...negativeIndexes].map((_, bucket) => column(4 + bucket)),
  };
}

/** Copies a field, which may begin at any offset of its message. */
function aligned(bytes: Uint8Array): ArrayBuffer {
  return new Uint8Array(bytes).buffer;
}
