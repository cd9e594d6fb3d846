import { create } from "@bufbuild/protobuf";
import { emptyClusterState } from "@mon/cluster";
import { ReplicaStatusSchema } from "@mon/proto/internal";
import { expect, it } from "vitest";
import { decodeIds, encodeIds, replyOf, statusMessage } from "../src/copies/replica-messages.ts";

it("names come as they went, and cut off ones are refused", () => {
  const ids = [
    { timestampMs: 1_700_000_000_123, idHigh: 0xffff_ffff, idLow: 1, size: 77 },
    { timestampMs: -5, idHigh: 0, idLow: 0xdead_beef, size: 0 },
  ];
  expect(decodeIds(encodeIds(ids))).toEqual(ids);
  expect(() => decodeIds(encodeIds(ids).subarray(1))).toThrow(RangeError);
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
