import { create } from "@bufbuild/protobuf";
import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import { HostNames, type ProtocolIntake } from "@mon/intake";
import {
  type ExportMetricsServiceRequest,
  type ExportMetricsServiceResponse,
  ExportMetricsServiceResponseSchema,
  type MetricsService,
} from "@mon/proto/otlp";
import { type Caller, connectionKey, stopping } from "@mon/rpc";
import { type HostReport, translate } from "./translate.ts";

/** What OTLP works with. */
export interface OtlpDeps {
  /** Takes reports. NaN and the infinities must pass. */
  readonly submit: ProtocolIntake["submit"];
  /** Called with what is turned away before it is submitted: data points, or requests. */
  readonly rejected: (reason: string, count: number) => void;
  /** The most samples that may be submitted at a time; by default 5,000. */
  readonly samplesMax?: () => number;
  /** Called with the host id of each resource that is a process or a pod, before its reports are submitted. */
  readonly sawInstance?: (hostId: string) => void;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
}

/** Reasons that an answer spells out. */
const reasonsMax = 5;
const partSamplesMax = 5_000;

/** Takes exports, by whatever way they come. */
export class MetricsExport {
  readonly #deps: OtlpDeps;
  readonly #hosts = new HostNames();

  constructor(deps: OtlpDeps) {
    this.#deps = deps;
  }

  /**
   * Stores what was exported.
   *
   * @returns what was not, which must not be sent again
   * @throws {ConnectError} UNAVAILABLE when it should be sent again
   */
  async take(
    request: ExportMetricsServiceRequest,
    caller: Caller | undefined,
  ): Promise<ExportMetricsServiceResponse> {
    if (this.#deps.draining.aborted) throw stopping();
    const translation = translate(request, this.#hosts.idOf(caller?.name ?? ""), this.#hosts);
    for (const hostId of translation.instances)
      if (caller?.mayReportFor?.(hostId) !== false) this.#deps.sawInstance?.(hostId);
    const reasons = translation.reasons;
    let { rejected } = translation;
    for (const [reason, points] of translation.rejections) this.#deps.rejected(reason, points);
    const samplesMax = Math.min(partSamplesMax, this.#deps.samplesMax?.() ?? partSamplesMax);
    for (const reports of partsOf(translation.reports, samplesMax)) {
      const { refusals, rejections } = await this.#deps.submit(reports, caller?.mayReportFor);
      const [refusal] = refusals;
      if (refusal !== undefined)
        throw new ConnectError(refusal.message, Code.Unavailable, { "retry-after": "1" });
      for (const { reportIndex, sampleIndex } of rejections)
        rejected += sampleIndex === undefined ? reports[reportIndex]!.samples.length : 1;
      for (const { name, message } of rejections) reasons.add(`${name || "report"}: ${message}`);
    }
    if (rejected === 0) return create(ExportMetricsServiceResponseSchema);
    const errorMessage = [...reasons].slice(0, reasonsMax).join("; ");
    return create(ExportMetricsServiceResponseSchema, {
      partialSuccess: { rejectedDataPoints: BigInt(rejected), errorMessage },
    });
  }
}

/** Reports in parts that an intake takes at once: some milliseconds of work. */
function* partsOf(reports: readonly HostReport[], samplesMax: number): Generator<HostReport[], void, void> {
  let part: HostReport[] = [];
  let size = 0;
  for (const { samples, ...report } of reports) {
    for (let begin = 0; begin < samples.length; begin += samplesMax) {
      const some = samples.slice(begin, begin + samplesMax);
      if (size + some.length > samplesMax) {
        yield part;
        [part, size] = [[], 0];
      }
      part.push({ ...report, samples: some });
      size += some.length;
    }
  }
  if (part.length > 0) yield part;
}

/** `opentelemetry.proto.collector.metrics.v1.MetricsService`. */
export function createMetricsService(metrics: MetricsExport): ServiceImpl<typeof MetricsService> {
  return { export: (request, { values }) => metrics.take(request, values.get(connectionKey).caller) };
}
