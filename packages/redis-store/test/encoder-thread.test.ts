import { type Fragment, fragmentFromSamples, Kind } from "@mon/store";
import { expect, it, onTestFinished } from "vitest";
import { type EncodingJob, encode } from "../src/block-encoding.ts";
import { EncoderThread } from "../src/encoder-thread.ts";

function fragments(count: number, metrics: number): Fragment[] {
  return Array.from({ length: count }, (_, i) => {
    const samples = Array.from({ length: metrics }, (_, metric) => ({
      name: `metric_${metric}`,
      labels: [],
      kind: Kind.gauge,
      value: Math.sqrt(i * metrics + metric),
      flags: 0,
    }));
    return fragmentFromSamples("h", 1_000 * i, samples);
  });
}

function blockOf(all: Fragment[]): EncodingJob {
  const block = { startMs: 0, fragments: all, lists: [], chunks: [] };
  return { format: "segment", id: "12345678", originMs: 0, isPartial: false, segments: [], hours: 1, block };
}

function encoder(): EncoderThread {
  const thread = new EncoderThread();
  onTestFinished(() => thread.close());
  return thread;
}

it("makes the same segment in its thread as on the spot", async () => {
  const all = fragments(400, 20);
  expect(await encoder().encode(blockOf(all))).toEqual(encode(blockOf(all)));
});

it("answers each of those who ask at once with a segment of their own", async () => {
  const thread = encoder();
  const counts = [300, 301, 302, 303];
  const encodings = await Promise.all(counts.map((count) => thread.encode(blockOf(fragments(count, 20)))));
  for (const [i, count] of counts.entries())
    expect(encodings[i]).toEqual(encode(blockOf(fragments(count, 20))));
});

it("leaves blocks as they are once it is closed, those under way as well", async () => {
  const thread = encoder();
  const underWay = thread.encode(blockOf(fragments(2_000, 20)));
  await thread.close();
  expect(await underWay).toEqual({ kind: "left" });
  expect(await thread.encode(blockOf(fragments(400, 20)))).toEqual({ kind: "left" });
});

it("says of fragments that are none that they are damaged", async () => {
  const [fragment] = fragments(1, 1);
  const damaged = { ...fragment!, bytes: fragment!.bytes.subarray(0, -1) };
  expect(await encoder().encode(blockOf([damaged]))).toMatchObject({ kind: "damaged" });
  expect(await encoder().encode(blockOf([]))).toEqual({ kind: "left" });
});
