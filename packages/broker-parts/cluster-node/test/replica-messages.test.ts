import { create } from "@bufbuild/protobuf";
import { emptyClusterState } from "@mon/cluster";
import { ReplicaColumnSchema, ReplicaStatusSchema } from "@mon/proto/internal";
import { Kind } from "@mon/store";
import { expect, it } from "vitest";
import {
  decodeIds,
  encodeIds,
  hostLatestMessage,
  latestSampleOf,
  replyOf,
  statusMessage,
} from "../src/copies/replica-messages.ts";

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
