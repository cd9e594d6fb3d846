import { create } from "@bufbuild/protobuf";
import { emptyClusterState } from "@mon/cluster";
import { ReplicaColumnSchema, ReplicaStatusSchema } from "@mon/proto";
import { Kind, type SeriesColumn } from "@mon/store";
import { expect, it } from "vitest";
import {
  decodeIds,
  encodeIds,
  hostLatestMessage,
  latestSampleOf,
  replyOf,
  statusMessage,
} from "../src/copies/replica-messages.ts";
import { ColumnDecoder, ColumnEncoder } from "../src/legacy/column-messages.ts";

function column(samples: number, firstMs = 1_700_000_000_000): SeriesColumn {
  return {
    series: { name: "up", labels: [{ name: "job", value: "x" }], kind: Kind.gauge },
    timestampsMs: Float64Array.from({ length: samples }, (_, i) => firstMs + i),
    values: Float64Array.from({ length: samples }, (_, i) => i / 3),
    flags: new Uint32Array(samples),
  };
}

/** What a column becomes on its way; bytes come as parts of a larger `Buffer`, as they do from a socket. */
function travelled({ timestampsMs, values, flags, ...rest }: ReturnType<typeof sent>[number]) {
  const inBuffer = (bytes: Uint8Array = new Uint8Array(0)) =>
    Buffer.concat([Buffer.alloc(3, 7), bytes, Buffer.alloc(5, 7)]).subarray(3, 3 + bytes.length);
  const bytes = { timestampsMs: inBuffer(timestampsMs), values: inBuffer(values), flags: inBuffer(flags) };
  return create(ReplicaColumnSchema, { ...rest, ...bytes });
}

function sent(of: SeriesColumn) {
  return [...new ColumnEncoder().encode(of)];
}

it("columns come as they went, NaNs bit for bit, in pieces of bounded size", () => {
  const large = column(150_000);
  new Uint32Array(large.values.buffer).set([0x1234, 0x7ff8_0000], 2 * 7);
  large.flags[9] = 1;
  const messages = sent(large);
  expect(messages.map(({ values }) => values!.length / 8)).toEqual([65_536, 65_536, 18_928]);
  const decoder = new ColumnDecoder();
  const pieces = messages.map((message) => decoder.decode(travelled(message)));
  expect(pieces[0]!.series).toEqual(large.series);
  const bits = pieces.flatMap(({ values }) => [...new Uint32Array(values.buffer)]);
  expect(bits).toEqual([...new Uint32Array(large.values.buffer)]);
  expect(pieces.flatMap(({ timestampsMs }) => [...timestampsMs])).toEqual([...large.timestampsMs]);
  expect(pieces.flatMap(({ flags }) => [...flags])).toEqual([...large.flags]);
});

it("a column has memory of its own, that its reader may free", () => {
  const message = travelled(sent(column(100))[0]!);
  const decoder = new ColumnDecoder();
  const first = decoder.decode(message);
  const second = decoder.decode(create(ReplicaColumnSchema, { ...message, timestampsMs: new Uint8Array(0) }));
  for (const { buffer } of [first.timestampsMs, first.values, first.flags])
    (buffer as ArrayBuffer).transfer(0);
  expect(second).toEqual(column(100));
  expect(() => decoder.decode(create(ReplicaColumnSchema, { values: new Uint8Array(8) }))).toThrow(
    RangeError,
  );
});

it("names come as they went, and cut off ones are refused", () => {
  const ids = [
    { timestampMs: 1_700_000_000_123, idHigh: 0xffff_ffff, idLow: 1, size: 77 },
    { timestampMs: -5, idHigh: 0, idLow: 0xdead_beef, size: 0 },
  ];
  expect(decodeIds(encodeIds(ids))).toEqual(ids);
  expect(() => decodeIds(encodeIds(ids).subarray(1))).toThrow(RangeError);
});

it("last values come as they went, NaNs bit for bit", () => {
  const samples = [
    { name: "up", labels: [], kind: Kind.counter, value: 1.5, flags: 1, timestampMs: 1_700_000_000_000 },
    {
      name: "nan",
      labels: [],
      kind: Kind.gauge,
      value: Number.NaN,
      flags: 0,
      timestampMs: 9,
      nan: { high: 0x7ff0_0000, low: 2 },
    },
  ];
  const message = hostLatestMessage({ hostId: "web-1", lastSeenMs: 9, samples });
  expect(message.samples!.map((each) => latestSampleOf(create(ReplicaColumnSchema, each)))).toEqual(samples);
});

it("a reply says what it is: an answer, a newer epoch with its rings, or why not now", () => {
  const { members, ring, past } = emptyClusterState;
  const rings = { members, ring: { ...ring, epoch: 7 }, change: undefined, past };
  const replies = [
    { status: "ok", epoch: 3, value: "value" },
    { status: "wrongEpoch", epoch: 7, rings },
    { status: "unavailable", epoch: 3, reason: "gone", retryDelayMs: 1_000 },
  ] as const;
  for (const reply of replies) {
    const status = create(ReplicaStatusSchema, statusMessage(reply));
    expect(replyOf(status, () => "value")).toMatchObject(reply);
  }
  expect(() => replyOf(undefined, () => "value")).toThrow(RangeError);
});
