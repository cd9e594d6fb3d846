// A report of 20 samples through the generated code, and through gRPC's framing.
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { runBenchmark } from "../../../tools/bench/library.ts";
import { FrameReader, grpcFrame } from "../src/frames.ts";
import { Kind, ReportSchema } from "../src/index.ts";

const report = create(ReportSchema, {
  hostId: "web-1",
  timestampMs: 1_767_225_600_000n,
  samples: Array.from({ length: 20 }, (_, i) => ({
    name: "system_cpu_time_seconds_total",
    labels: [{ name: "cpu", value: `${i}` }],
    kind: Kind.COUNTER,
    value: i + 0.25,
  })),
});
const bytes = toBinary(ReportSchema, report);
const frames = Buffer.concat(Array.from({ length: 1_000 }, () => grpcFrame(bytes)));
const reader = new FrameReader({ messageBytesMax: bytes.length });

const hundredTimes = (work: () => unknown) => (): number => Array.from({ length: 100 }, work).length;

/** Reads in chunks of HTTP/2's default frame size, so that some messages span two. */
function readFrames(): number {
  let count = 0;
  const take = (): void => void count++;
  for (let at = 0; at < frames.length; at += 16_384) reader.read(frames.subarray(at, at + 16_384), take);
  return count;
}

await runBenchmark(import.meta.url, [
  { name: "report/encode", unit: "reports", run: hundredTimes(() => toBinary(ReportSchema, report)) },
  { name: "report/decode", unit: "reports", run: hundredTimes(() => fromBinary(ReportSchema, bytes)) },
  { name: "frames/read", unit: "messages", run: readFrames },
]);
