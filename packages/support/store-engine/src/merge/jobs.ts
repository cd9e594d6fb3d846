/** The jobs that write segments. They run in a worker thread. */

import type { WorkerBlobs } from "../blobs/blobs.ts";
import { blobsAt } from "../blobs/blobs-at.ts";
import type { JoinedRecords } from "../chunks/joined-records.ts";
import { type ClosedGeneration, hostsOfGeneration } from "../head/closed-generation.ts";
import { samplesAt, slabLengthMax } from "../head/gathered-samples.ts";
import { free } from "../memory.ts";
import type { SegmentInfo } from "../segments/format.ts";
import type { Samples } from "../segments/page.ts";
import { SegmentBuilder, type SegmentOutput } from "../segments/segment-builder.ts";
import { convertChunks, type DamagedInput } from "./convert-chunks.ts";
import { type MergeJob, mergeSegments } from "./merge-segments.ts";

/** Writes the chunks of LevelDB to segments. The records are in the order of their keys. */
export interface ConvertJob {
  readonly kind: "convert";
  readonly output: SegmentOutput;
  readonly records: JoinedRecords;
}

export interface FlushJob {
  readonly kind: "flush";
  readonly output: SegmentOutput;
  readonly generation: ClosedGeneration;
}

export type SegmentJob = FlushJob | ConvertJob | MergeJob;

export interface JobResult {
  /** The new segments, which are durable. */
  readonly segments: readonly SegmentInfo[];
  /**
   * The inputs that cannot be read, each with its index among the job's records or segments. A conversion skips them and writes the
   * rest. A merge writes no segment if any of its inputs is damaged.
   */
  readonly damaged: readonly DamagedInput[];
}

export async function runJob(job: SegmentJob): Promise<JobResult> {
  const blobs = blobsAt(job.output.blobs);
  const result =
    job.kind === "merge"
      ? await mergeSegments(blobs, job)
      : job.kind === "flush"
        ? flush(blobs, job)
        : convert(blobs, job);
  await blobs.sync();
  return result;
}

const always = { startMs: Number.NEGATIVE_INFINITY, endMs: Number.POSITIVE_INFINITY };

function flush(blobs: WorkerBlobs, { output, generation }: FlushJob): JobResult {
  const builder = new SegmentBuilder(blobs, output);
  for (const host of hostsOfGeneration(generation, builder)) {
    // Each partition keeps the kinds of its own samples.
    for (const range of host.hasMixedKinds ? host.blocks(always) : [always]) {
      const kinds = host.hasMixedKinds ? host.kinds(range) : undefined;
      const gathered = host.gather(range);
      let samples: Samples | undefined;
      for (let i = 0; i < host.series.length; i++) {
        if (gathered.starts[i] === gathered.ends[i]) continue;
        const { shape, target, kind } = host.series[i]!;
        samples = samplesAt(gathered, i, samples?.timestampsMs);
        builder.add(shape, target, kinds?.[i] ?? kind, samples);
      }
      // The samples of one large host take tens of megabytes. Small hosts share their memory.
      if (gathered.memory.numbers.length > slabLengthMax) free(gathered.memory.numbers.buffer);
    }
  }
  return { segments: builder.write(), damaged: [] };
}

function convert(blobs: WorkerBlobs, { output, records }: ConvertJob): JobResult {
  const builder = new SegmentBuilder(blobs, output);
  const damaged = convertChunks(builder, records);
  return { segments: builder.write(), damaged };
}
