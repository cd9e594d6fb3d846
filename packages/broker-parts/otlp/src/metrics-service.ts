import { setImmediate } from "node:timers/promises";
import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import { hostIdFromAddress } from "@mon/base/internal";
import type { Collision, DescribeMetrics, ProtocolIntake, RejectionDetail } from "@mon/intake";
import type {
  ExportMetricsServiceRequest,
  ExportMetricsServiceResponse,
  MetricsService,
} from "@mon/proto/internal";
import { type Caller, connectionKey, stopping } from "@mon/rpc";
import type { ClusterWriters } from "./cluster-writers.ts";
import { DeltaMerger } from "./deltas.ts";
import { ExportResult } from "./export-result.ts";
import { type HostReport, type NativePart, partsOf } from "./parts.ts";
import type { Resource } from "./resource.ts";
import { SharedSeriesDetector } from "./shared-series.ts";
import type { StreamLabel } from "./stream.ts";
import { SupersededWriters } from "./superseded-writers.ts";
import { type HistogramRange, type TranslateOptions, translate } from "./translate.ts";
import type { TranslatedPoint } from "./translated-point.ts";

/** The settings of the translation. */
export interface OtlpSettings {
  /** Resource attributes that become labels of every series of their resource. Default none. */
  readonly promoteResourceAttributes?: readonly string[];
  /** Ranges of exponential histograms; the first that matches a metric applies. By default the range follows from the unit. */
  readonly histogramRanges?: readonly HistogramRange[];
  /** Whether exponential histograms are stored as native histograms. By default they are, unless there are ranges or classic series. */
  readonly nativeHistograms?: boolean | undefined;
  /** Whether data points with delta temporality are stored as they are. By default they are rejected. */
  readonly nativeDeltas?: boolean;
  /** The parts of a stream's identity that become labels, instead of the default ones. */
  readonly streamLabels?: readonly StreamLabel[] | undefined;
}

/** What applies to a store that an earlier release has written. */
interface LabelChange {
  /** Data points before this timestamp get no stream labels and the classic form, unless the settings ask for more. */
  readonly sinceMs: number;
  readonly hasClassicHistograms: boolean;
}

/** Dependencies of {@link MetricsExport}. */
export interface OtlpDeps {
  /** Its rules must accept NaN and infinite values. */
  readonly intake: ProtocolIntake;
  /** Counts data points or requests that are rejected before they reach the intake. */
  readonly rejected: (reason: string, count: number, detail?: RejectionDetail) => void;
  /** The most samples that may be submitted at a time; by default 5,000. */
  readonly samplesMax?: () => number;
  /** Returns the settings; called for each export. */
  readonly settings?: () => OtlpSettings;
  /** Resolves to undefined if the change is not known yet, and the sender must retry. By default the store is new. */
  readonly labelChange?: () => Promise<LabelChange | undefined>;
  /** Returns whether metrics and attributes keep the names that they are sent with. By default they are translated. */
  readonly keepsNames?: () => boolean;
  /** Called for each data point that is stored in the series of another stream. */
  readonly collided?: (collision: Collision) => void;
  /** Returns a time in milliseconds that is never set back; by default `performance.now()`. */
  readonly monotonicNow?: () => number;
  /** Called with the type, help and unit of the metrics of which a data point was stored. */
  readonly describe?: DescribeMetrics;
  /** Called with the host id of each resource that is a process or a pod, before its reports are submitted. */
  readonly sawInstance?: (hostId: string) => void;
  /** The writers that all members of a cluster have seen. A standalone broker has none. */
  readonly clusterWriters?: ClusterWriters | undefined;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
}

type Reject = TranslateOptions["reject"];

/** Maximum number of samples per submission, which is a few milliseconds of work. */
const partSamplesMax = 5_000;

/** Handles export requests for both gRPC and HTTP. */
export class MetricsExport {
  readonly #deps: OtlpDeps;
  readonly #sharedSeries: SharedSeriesDetector;
  readonly #writers: SupersededWriters;
  readonly #deltas = new DeltaMerger();

  constructor(deps: OtlpDeps) {
    this.#deps = deps;
    this.#sharedSeries = new SharedSeriesDetector(deps.clusterWriters);
    this.#writers = new SupersededWriters(deps.clusterWriters);
  }

  /**
   * Stores the data points of an export request.
   *
   * @returns a response that counts the rejected points, which must not be sent again
   * @throws {ConnectError} UNAVAILABLE if the sender should retry the request
   */
  async take(
    request: ExportMetricsServiceRequest,
    caller: Caller | undefined,
  ): Promise<ExportMetricsServiceResponse> {
    const deps = this.#deps;
    if (deps.draining.aborted) throw stopping();
    const change = deps.labelChange ? await deps.labelChange() : { sinceMs: 0, hasClassicHistograms: false };
    if (change === undefined) throw unavailable("the broker has not read the shared state yet: try again");
    const address = caller?.address ?? "";
    const result = new ExportResult();
    const reject: Reject = (reason, count, message, subject) => {
      // A metric without data has no points, but still counts as one rejection.
      deps.rejected(reason, Math.max(1, count), { ...subject, address, message });
      result.reject(count, message);
    };
    // Points that the intake will reject for their host must not displace those of other senders.
    const isAllowed = ({ hostId }: Resource): boolean => caller?.mayReportFor?.(hostId) !== false;
    const points = translate(request, {
      ...this.#optionsFor(change),
      fallbackHost: hostIdFromAddress(caller?.name ?? ""),
      isSuperseded: (resource, sent) => isAllowed(resource) && this.#writers.isSuperseded(resource, sent),
      reject,
      warn: (message) => result.warn(message),
    });
    const merged = this.#deltas.merged(
      this.#inspected(points, isAllowed, reject, result),
      isAllowed,
      (point, count) => {
        const problem =
          "another delta of its series has the same millisecond; send them in one request, or add them up first";
        rejectPoint(reject, "duplicate_series", point, count, problem);
      },
    );
    let isFirst = true;
    for (const part of partsOf(merged, Math.min(partSamplesMax, deps.samplesMax?.() ?? partSamplesMax))) {
      // A submission may resolve without any I/O, and other requests must not wait for all of a large export.
      if (!isFirst) await setImmediate();
      isFirst = false;
      const refusal = await this.#submit(part, caller, result);
      if (refusal !== undefined) throw unavailable(refusal);
    }
    deps.describe?.([...result.storedMetrics]);
    return result.response();
  }

  #optionsFor({
    sinceMs,
    hasClassicHistograms,
  }: LabelChange): Omit<TranslateOptions, "fallbackHost" | "reject" | "warn"> {
    const deps = this.#deps;
    const {
      promoteResourceAttributes = [],
      histogramRanges = [],
      nativeHistograms,
      nativeDeltas = false,
      streamLabels,
    } = deps.settings?.() ?? {};
    const former = {
      untilMs: sinceMs,
      nativeHistograms: nativeHistograms === true,
      streamLabels: streamLabels ?? [],
    };
    return {
      keepsNames: deps.keepsNames?.() ?? false,
      promoteResourceAttributes,
      histogramRanges,
      nativeHistograms: nativeHistograms ?? (!hasClassicHistograms && histogramRanges.length === 0),
      nativeDeltas,
      streamLabels,
      ...(sinceMs > 0 && { former }),
    };
  }

  /** Passes points on, and rejects or reports those that share their series with another stream. */
  *#inspected(
    points: Iterable<TranslatedPoint>,
    isAllowed: (resource: Resource) => boolean,
    reject: Reject,
    result: ExportResult,
  ): Generator<TranslatedPoint, void, void> {
    const inspect = this.#sharedSeries.forRequest(this.#deps.monotonicNow?.() ?? performance.now());
    for (const point of points) {
      const shared = isAllowed(point.resource) ? inspect(point) : undefined;
      if (shared !== undefined) {
        const { hostId, series, cause, remedy } = shared;
        const problem = `${cause} collide in ${series}; ${remedy}`;
        if (shared.isRejected) {
          rejectPoint(reject, "series_shared", point, 1, problem);
          continue;
        }
        result.warn(`${point.origin?.stream.name}: ${problem}`);
        this.#deps.collided?.({ hostId, series, explanation: { how: `from ${cause}`, remedy } });
      }
      yield point;
    }
  }

  /** @returns why the part could not be stored now, if so */
  async #submit(
    part: HostReport[] | NativePart,
    caller: Caller | undefined,
    result: ExportResult,
  ): Promise<string | undefined> {
    const deps = this.#deps;
    const mayReportFor = caller?.mayReportFor;
    const sender = {
      protocol: "otlp",
      address: caller?.address ?? "",
      link: caller?.link,
      conflictCheck: "bounded",
    } as const;
    const noteInstance = (hostId: string, points: readonly TranslatedPoint[]): void => {
      if (points.some(({ resource }) => resource.isInstance) && mayReportFor?.(hostId) !== false)
        deps.sawInstance?.(hostId);
    };
    if (Array.isArray(part)) {
      for (const { hostId, points } of part) noteInstance(hostId, points);
      const { refusals, rejections } = await deps.intake.submit(part, { mayReportFor, sender });
      // The sender has no use for the rejections of stale markers that it did not send.
      if (part[0]?.points[0]?.isEnding !== true) result.add(part, rejections);
      return refusals[0]?.message;
    }
    for (const [hostId, points] of Map.groupBy(part.points, ({ resource }) => resource.hostId))
      noteInstance(hostId, points);
    const series = part.points.map(({ native }) => native!);
    const { refusal, rejections } = await deps.intake.submitHistograms(series, { mayReportFor, sender });
    result.addNative(part.points, rejections);
    return refusal;
  }
}

function unavailable(message: string): ConnectError {
  return new ConnectError(message, Code.Unavailable, { "retry-after": "1" });
}

function rejectPoint(
  reject: Reject,
  reason: Parameters<Reject>[0],
  { origin, resource }: TranslatedPoint,
  count: number,
  problem: string,
): void {
  const name = origin?.stream.name ?? "";
  reject(reason, count, `${name}: ${problem}`, { hostId: resource.hostId, name });
}

/** `opentelemetry.proto.collector.metrics.v1.MetricsService`. */
export function createMetricsService(metrics: MetricsExport): ServiceImpl<typeof MetricsService> {
  return { export: (request, { values }) => metrics.take(request, values.get(connectionKey).caller) };
}
