import { create } from "@bufbuild/protobuf";
import type { HostState } from "@mon/hostmgr/hosts";
import { RejectionLog } from "@mon/intake";
import { Reason } from "@mon/proto";
import { ListOwnRejectionsResponseSchema } from "@mon/proto/internal";
import { describe, expect, it } from "vitest";
import { episodesIn } from "../src/fleet/host-episodes.ts";
import { Rejections } from "../src/fleet/rejections.ts";

describe("the episodes of a host", () => {
  const range = { startMs: 100, endMs: 200 };
  const episodes = (changes: Record<number, HostState>, present?: readonly [HostState, number]) =>
    episodesIn(
      range,
      new Map([["a", Object.entries(changes).map(([atMs, to]) => ({ atMs: Number(atMs), to }))]]),
      present === undefined ? [] : [{ key: "a", state: present[0], sinceMs: present[1] }],
    ).map(({ state, startMs, endMs }) => [state, startMs, endMs]);

  it("last from the first unhealthy state to the next healthy one, and have the worst state", () => {
    const changes = { 110: "suspect", 120: "down", 130: "degraded", 140: "healthy", 150: "suspect" } as const;
    expect(episodes(changes, ["healthy", 160])).toEqual([
      ["suspect", 150, 160],
      ["down", 110, 140],
    ]);
  });

  it("are listed if they overlap the range", () => {
    const changes = { 10: "down", 20: "healthy", 90: "down", 210: "healthy", 220: "down" } as const;
    expect(episodes(changes, ["down", 220])).toEqual([["down", 90, 210]]);
  });

  it("include the present state before it is stored", () => {
    expect(episodes({}, ["down", 50])).toEqual([["down", 50, undefined]]);
  });

  it("end when the host was removed", () => {
    expect(episodes({ 110: "suspect", 120: "down" })).toEqual([["down", 110, 120]]);
  });
});

it("adds up the rejections of all brokers, and names those that do not answer", async () => {
  const group = { hostId: "a", name: "x" };
  const other = {
    ...group,
    cause: "value_nan",
    protocol: "mon",
    count: 3n,
    firstMs: 20n,
    lastMs: 40n,
    message: "new",
  };
  const log = new RejectionLog(() => 10);
  log.record("value_nan", 2, { ...group, protocol: "mon", address: "", message: "old" });
  const rejections = new Rejections({
    nodeId: "b1",
    log: () => log,
    others: () => ["b2", "b3"],
    peerOf(id) {
      if (id === "b3") throw new Error("unavailable");
      return { listOwnRejections: async () => create(ListOwnRejectionsResponseSchema, { groups: [other] }) };
    },
  });
  expect(await rejections.list("a")).toMatchObject({
    groups: [
      {
        reason: Reason.VALUE_NAN,
        title: "value is NaN",
        count: 5n,
        firstMs: 10n,
        lastMs: 40n,
        message: "new",
      },
    ],
    silentBrokerIds: ["b3"],
  });
});

it("lists a rare cause of rejections beside one with many later senders", async () => {
  let nowMs = 0;
  const log = new RejectionLog(() => nowMs++);
  for (let i = 0; i < 300; i++)
    log.record(i === 0 ? "malformed" : "unauthenticated", 1, {
      protocol: "mon",
      address: `a${i}`,
      message: "",
    });
  const { groups } = await new Rejections({
    nodeId: "b1",
    log: () => log,
    others: () => [],
    peerOf: () => expect.unreachable(),
  }).list("");
  expect([groups.length, groups[0]!.address, groups.at(-1)!.cause]).toEqual([200, "a299", "malformed"]);
});
