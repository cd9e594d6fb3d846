import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import type { HistogramSample } from "@mon/promql/histograms";
import { type ImportedSeries, type ImportService, Kind } from "@mon/proto";
import { connectionKey } from "@mon/rpc";
import { isHostId, metricNameOf, type SeriesSamples } from "../formats/series-samples.ts";
import { readHistogram } from "../histograms/message.ts";
import { MalformedRequest, ProtoReader } from "../proto-reader.ts";
import { ImportTally } from "./import-tally.ts";
import type { ImportCaller, Importer } from "./importer.ts";

/** Dependencies of {@link createImportService}. */
export interface ImportServiceDeps {
  readonly importer: Pick<Importer, "run" | "hostOf">;
  /** An importer that validates samples without storing them. If it is absent, a dry run checks only timestamps. */
  readonly dryRunImporter?: Pick<Importer, "run">;
  /** The retention in milliseconds: the shortest of any host, and that of a given host. */
  readonly retention: {
    readonly shortestMs: number;
    readonly hasRules?: boolean;
    of(hostId: string): number;
  };
  /** How far a timestamp may be ahead of the clock, in milliseconds. */
  readonly aheadMs: () => number;
  /** The name under which the samples of a metric are stored. */
  readonly storedName: (name: string) => string;
  /** Milliseconds since the Unix epoch. */
  readonly now: () => number;
}

const anyone: ImportCaller = { name: "anonymous", mayReportFor: undefined, assertAllowed: () => {} };

/** The writing part of `mon.v1.ImportService`, which `monctl import` calls. */
export function createImportService(
  deps: ImportServiceDeps,
): Omit<ServiceImpl<typeof ImportService>, "countSamples"> {
  const { importer, dryRunImporter, aheadMs, storedName, now } = deps;
  return {
    getImportRange: () => ({
      oldestMs: BigInt(Math.ceil(now() - deps.retention.shortestMs)),
      newestMs: BigInt(Math.floor(now() + aheadMs())),
      hasRetentionRules: deps.retention.hasRules === true,
    }),

    async importSeries(request, { values, signal }) {
      const caller = values.get(connectionKey).caller ?? anyone;
      const series = request.series.map(samplesOf);
      const tally = new ImportTally();
      const chosen = request.dryRun ? dryRunImporter : importer;
      if (chosen !== undefined) await chosen.run(series, caller, tally, signal);
      else for (const one of series) checkTimestamps(deps, importer.hostOf(one, caller), one, tally);
      const names = [...new Set(series.map(({ labels }) => metricNameOf(labels)))];
      return {
        samplesStored: BigInt(request.dryRun ? 0 : tally.stored + tally.duplicate),
        samplesDuplicate: BigInt(tally.duplicate),
        readsHistograms: true,
        rejected: tally.rejected.map(({ reason, samples, oldestMs, example }) => ({
          reason,
          samples: BigInt(samples),
          oldestMs: BigInt(oldestMs),
          example,
        })),
        renamed: Object.fromEntries(
          names.map((name) => [name, storedName(name)]).filter(([sent, stored]) => sent !== stored),
        ),
      };
    },
  };
}

/** @throws {ConnectError} INVALID_ARGUMENT */
function samplesOf(message: ImportedSeries, index: number): SeriesSamples {
  const { labels, timestampsMs, values, hostId, instanceIsHost, kind, metadata } = message;
  const invalid = (problem: string): ConnectError =>
    new ConnectError(`series[${index}]: ${problem}`, Code.InvalidArgument);
  if (timestampsMs.length !== values.length || values.length % 8 !== 0)
    throw invalid(
      `expected timestamps_ms and values of the same multiple of 8 bytes, got ${timestampsMs.length} and ${values.length}`,
    );
  if (hostId !== "" && !isHostId(hostId))
    throw invalid(`expected host_id to be a host id, got ${JSON.stringify(hostId.slice(0, 160))}`);
  // The columns are copied because they are not aligned in the message.
  const series: SeriesSamples = {
    labels: labels.map(({ name, value }) => [name, value]),
    timestampsMs: new Float64Array(new Uint8Array(timestampsMs).buffer),
    values: new Float64Array(new Uint8Array(values).buffer),
    hostId,
    instanceIsHost,
    kind: kind === Kind.GAUGE ? "gauge" : kind === Kind.COUNTER ? "counter" : undefined,
    metadata,
    histograms: message.histograms.map((bytes) => histogramOf(bytes, invalid)),
  };
  const odd = series.timestampsMs.find((timestampMs) => !Number.isSafeInteger(timestampMs));
  if (odd !== undefined) throw invalid(`expected timestamps in whole milliseconds, got ${odd}`);
  return series;
}

function histogramOf(
  { buffer, byteOffset, length }: Uint8Array,
  invalid: (problem: string) => ConnectError,
): HistogramSample {
  try {
    const read = readHistogram(new ProtoReader(Buffer.from(buffer, byteOffset, length)));
    if ("histogram" in read) return read;
    throw new MalformedRequest("fault" in read ? read.fault.message : "send a stale marker in values");
  } catch (error) {
    throw error instanceof MalformedRequest ? invalid(`histograms: ${error.message}`) : error;
  }
}

/** Counts the samples that would be rejected for their timestamps. */
function checkTimestamps(
  { retention, aheadMs, now }: ImportServiceDeps,
  hostId: string,
  { labels, timestampsMs }: SeriesSamples,
  tally: ImportTally,
): void {
  const oldestMs = now() - retention.of(hostId);
  const newestMs = now() + aheadMs();
  const example = `${metricNameOf(labels).slice(0, 128)} of ${hostId}`;
  for (const timestampMs of timestampsMs) {
    if (timestampMs < oldestMs) tally.reject("timestamp_too_old", 1, timestampMs, example);
    else if (timestampMs > newestMs) tally.reject("timestamp_too_new", 1, timestampMs, example);
  }
}
