import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { GetLatestResponseSchema } from "@mon/proto/internal";
import { Kind } from "@mon/store";
import type { LatestControl } from "@mon/store/internal";
import { expect, it } from "vitest";
import { latestMessages, latestReplyOf } from "../src/copies/latest-messages.ts";

type Reply = Parameters<typeof latestMessages>[0];

const gauge = { labels: [], kind: Kind.gauge, flags: 0, timestampMs: 9 };

async function overTheWire(reply: Reply, isPacked: boolean, control?: LatestControl) {
  const frames: Uint8Array[] = [];
  for await (const message of latestMessages(reply, isPacked))
    frames.push(toBinary(GetLatestResponseSchema, create(GetLatestResponseSchema, message)));
  async function* received() {
    for (const frame of frames) yield fromBinary(GetLatestResponseSchema, frame);
  }
  return { frames, read: await latestReplyOf(received(), control) };
}

function largeReply(): Reply {
  const samples = Array.from({ length: 20_000 }, (_, value) => ({
    ...gauge,
    name: "pod_info",
    labels: [{ name: "pod", value: `shop-${value}` }],
    value,
  }));
  return { status: "ok", epoch: 3, value: [{ hostId: "cluster", lastSeenMs: 9, samples }] };
}

it.each([true, false])("last values arrive unchanged, NaNs bit for bit (packed: %s)", async (isPacked) => {
  const samples = [
    { ...gauge, name: "nan", value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } },
    {
      name: "up",
      labels: [{ name: "a", value: "b" }],
      kind: Kind.counter,
      value: -0,
      flags: 1,
      timestampMs: 1.7e12,
    },
  ];
  const value = [
    { hostId: "web-2", lastSeenMs: 9, samples },
    { hostId: "web-3", lastSeenMs: 11, samples: [] },
    { hostId: "web-1", lastSeenMs: 10, samples },
  ];
  for (const reply of [
    { status: "ok", epoch: 3, value },
    { status: "unavailable", epoch: 3, reason: "gone", retryDelayMs: 1_000 },
  ] as const) {
    const { frames, read } = await overTheWire(reply, isPacked);
    expect(read).toEqual(reply);
    expect(frames).toHaveLength(1);
  }
});

it("the values of a large host are sent in small messages", async () => {
  const reply = largeReply();
  const { frames, read } = await overTheWire(reply, true);
  expect(read).toEqual(reply);
  expect(Math.max(...frames.map(({ length }) => length))).toBeLessThan(200_000);
});

it("the reader stops when its memory is refused", async () => {
  let held = 0;
  const hold = (bytes: number) => {
    held += bytes;
    if (held > 2_000_000) throw new Error("no room");
  };
  await expect(overTheWire(largeReply(), true, { hold })).rejects.toThrow("no room");
  expect(held).toBeLessThan(3_000_000);
});
