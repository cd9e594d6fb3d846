import type { DescribeMetrics, ProtocolIntake, SenderLink } from "@mon/intake";
import { buffers } from "./buffers.ts";
import { SentHistograms } from "./histograms/sent-histograms.ts";
import { HostTables } from "./host-tables.ts";
import { PartScheduler } from "./part-scheduler.ts";
import { RecentMetadata } from "./sent-metadata.ts";
import type { WriteVersion } from "./series-labels.ts";
import { type RequestPart, WriteRequest } from "./write-request.ts";
import type { WriteResult } from "./write-result.ts";

export interface RequestStorerDeps {
  /** Its rules must accept NaN and infinite values. */
  readonly intake: ProtocolIntake;
  /** Receives the type, help text and unit of metrics. */
  readonly describe?: DescribeMetrics;
  /** The most samples that may be submitted at a time; by default 5,000. */
  readonly samplesMax?: () => number;
}

/** The sender of a write request. */
export interface WriteSender {
  readonly version: WriteVersion;
  readonly address: string;
  readonly link: SenderLink;
  /** Undefined if it may report for all hosts. */
  readonly mayReportFor: ((hostId: string) => boolean) | undefined;
  /** The host of series without a label that names one. */
  readonly fallbackHost: string;
  /** Two replicas of an HA pair may both store a timestamp, each with its own value. */
  readonly isReplica: boolean;
  /** Set if another broker has forwarded the request: the epoch of its ring. */
  readonly forwardedEpoch?: number;
}

/** Submits the samples of decompressed write requests to this broker's intake. */
export class RequestStorer {
  readonly #deps: RequestStorerDeps;
  readonly #recent = new RecentMetadata();
  readonly #scheduler = new PartScheduler();

  constructor(deps: RequestStorerDeps) {
    this.#deps = deps;
  }

  /** Stores a request of any size, in turns with others, and adds its outcome to `result`. @throws {MalformedRequest} */
  store(bytes: Buffer, sender: WriteSender, result: WriteResult): Promise<void> {
    return this.#read(bytes, sender, result, async (parts) => {
      for await (const _ of this.#scheduler.run(parts, (part) => this.#submit(part, sender, result)))
        if (result.refusal !== undefined) return;
    });
  }

  /** Like {@link store} for a request of limited size, all of which is submitted before this returns. */
  storeAtOnce(bytes: Buffer, sender: WriteSender, result: WriteResult): Promise<void> {
    return this.#read(bytes, sender, result, async (parts) => {
      const submitted: Promise<void>[] = [];
      try {
        for (const part of parts) submitted.push(this.#submit(part, sender, result));
      } finally {
        await Promise.all(submitted);
      }
    });
  }

  async #read(
    bytes: Buffer,
    { version, fallbackHost }: WriteSender,
    result: WriteResult,
    submit: (parts: Generator<RequestPart, void, void>) => Promise<void>,
  ): Promise<void> {
    const { intake, describe, samplesMax } = this.#deps;
    this.#recent.advance(performance.now());
    const write = new WriteRequest(bytes, version, fallbackHost, this.#recent);
    using tables = new HostTables(bytes);
    try {
      await submit(write.parts(samplesMax?.(), tables, new SentHistograms(), intake.dictionaryOf));
    } finally {
      result.staleHistograms += write.staleHistograms;
      // Metadata is recorded even after a refusal, because the retry would skip it as recently seen.
      if (write.metadata.length > 0) describe?.(write.metadata);
    }
  }

  async #submit(
    part: RequestPart,
    { address, link, mayReportFor, isReplica, forwardedEpoch }: WriteSender,
    result: WriteResult,
  ): Promise<void> {
    const { intake } = this.#deps;
    const sender = {
      protocol: "remote_write",
      address,
      link,
      conflictCheck: isReplica ? undefined : ("bounded" as const),
    };
    const options = { mayReportFor, sender, forwardedEpoch };
    if ("histograms" in part) {
      const { stored, rejections, refusal } = await intake.submitHistograms(part.histograms, options);
      if (refusal === undefined) result.histograms.add(stored, rejections.length, rejections);
      result.refusal ??= refusal;
      return;
    }
    const { refusals, rejections } = await ("tables" in part
      ? intake.submitTables(part.tables, options)
      : intake.submit("slotReports" in part ? part.slotReports : part.reports, options));
    if (refusals.length > 0) {
      // The part's buffer is not reused, because the store may still be reading it for a write that timed out.
      result.refusal ??= refusals[0]!.message;
      return;
    }
    let rejected = 0;
    for (const { reportIndex, sampleIndex } of rejections)
      rejected += sampleIndex === undefined ? part.sampleCounts[reportIndex]! : 1;
    rejected = Math.min(part.samples, rejected);
    result.samples.add(part.samples - rejected, rejected, rejections);
    if ("reports" in part) buffers.give(part.reports[0]!);
  }
}
