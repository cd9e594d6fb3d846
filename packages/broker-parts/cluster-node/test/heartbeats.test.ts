import { create } from "@bufbuild/protobuf";
import { type ClusterState, emptyClusterState, type Member } from "@mon/cluster";
import { PingResponseSchema } from "@mon/proto/internal";
import { beforeEach, describe, expect, it } from "vitest";
import { Heartbeats, isAvoided } from "../src/members/heartbeats.ts";

const heartbeatMs = 500;
/** The silence after which a member is down, and how long it must then respond to be alive again. */
const downAfterMs = 10_500;
const steadyMs = 5_000;

/** The epoch that this broker works by. */
const epoch = 7;

let nowMs: number;
let heartbeats: Heartbeats;
/** What the other member answers; undefined while it is silent. */
let answer:
  | {
      ringEpoch: number;
      refusesCopies: boolean;
      uptimeMs?: bigint;
      stalledMs?: bigint;
      leadsTerm?: bigint;
      partitions?: number;
      unreachableNodeIds?: string[];
    }
  | undefined;

/** Lets time go by, with a heartbeat every half second and its answer at once. */
async function pass(ms: number): Promise<void> {
  for (let passedMs = 0; passedMs < ms; passedMs += heartbeatMs) {
    nowMs += heartbeatMs;
    heartbeats.beat();
    // The answer takes a few turns.
    await new Promise(setImmediate);
  }
}

beforeEach(async () => {
  nowMs = 0;
  answer = { ringEpoch: epoch, refusesCopies: false };
  const ping = async () => {
    if (answer === undefined) throw new Error("connect ECONNREFUSED");
    const uptimeMs = BigInt(3_600_000 + nowMs);
    return create(PingResponseSchema, { uptimeMs, ...answer, ringEpoch: BigInt(answer.ringEpoch) });
  };
  heartbeats = new Heartbeats({
    nodeId: "a",
    clusterId: "test",
    // Nothing else of it is called.
    clients: { of: () => ({ client: () => ({ ping }) as never }), retain: () => {} },
    epoch: () => epoch,
    leader: () => ({ leaderId: "c", term: 5 }),
    decidesAlone: () => false,
    monotonicNow: () => nowMs,
    wallNow: () => nowMs,
    meters: {
      busyMs: () => 1,
      cpuMs: () => 1,
      resources: () => ({ disk: undefined, isCertificateExpired: false }),
    },
    impairmentChanged: () => {},
  });
  const member = { nodeId: "b", peerAddress: "127.0.0.1:7401", state: "active" } as Member;
  const state: ClusterState = { ...emptyClusterState, members: new Map([["b", member]]) };
  heartbeats.follow(state);
  await pass(heartbeatMs);
});

it("chooses no member for reports whose calls would be refused as unheard", async () => {
  answer = undefined;
  await pass(3 * heartbeatMs);
  expect(heartbeats.takesReports("b")).toBe(true);
  nowMs += 1;
  expect(heartbeats.healthOf("b")).toBe("alive");
  expect([heartbeats.isHeard("b"), heartbeats.takesReports("b")]).toEqual([false, false]);
});

describe("a member that was down", () => {
  beforeEach(async () => {
    expect(heartbeats.takesReports("b")).toBe(true);
    answer = undefined;
    await pass(downAfterMs);
    expect(heartbeats.healthOf("b")).toBe("down");
    expect(heartbeats.takesReports("b")).toBe(false);
  });

  it("is sent reports with its first answer, and counts as alive only when it has been steady", async () => {
    answer = { ringEpoch: epoch, refusesCopies: false };
    await pass(heartbeatMs);
    expect(heartbeats.healthOf("b")).toBe("down");
    expect(heartbeats.takesReports("b")).toBe(true);
    await pass(steadyMs);
    expect(heartbeats.healthOf("b")).toBe("alive");
  });

  it("is sent none while it catches up with the cluster, or stores none yet", async () => {
    answer = { ringEpoch: epoch - 1, refusesCopies: false };
    await pass(heartbeatMs);
    expect(heartbeats.takesReports("b")).toBe(false);
    answer = { ringEpoch: epoch, refusesCopies: true };
    await pass(heartbeatMs);
    expect(heartbeats.takesReports("b")).toBe(false);
  });

  it("is sent none any more when it falls silent again", async () => {
    answer = { ringEpoch: epoch, refusesCopies: false };
    await pass(heartbeatMs);
    answer = undefined;
    await pass(4 * heartbeatMs);
    expect(heartbeats.takesReports("b")).toBe(false);
  });
});

describe("signs of a split", () => {
  const well = { ringEpoch: epoch, refusesCopies: false };

  it("include the partitions that another member counts, but not its restart", async () => {
    for (const partitions of [2, 0, 1]) {
      answer = { ...well, partitions };
      await pass(2 * heartbeatMs);
    }
    expect([heartbeats.splits.partitions, heartbeats.splits.peerPartitions]).toEqual([0, 3]);
  });

  it("include a running member that another does not reach, unless that one has just stalled", async () => {
    answer = undefined;
    await pass(20_000);
    expect(heartbeats.unreachableNodeIds).toEqual(["b"]);
    answer = { ...well, unreachableNodeIds: ["a", "dead"] };
    await pass(10_000);
    expect(heartbeats.brokenLinks).toBe(0);
    await pass(10_000);
    expect(heartbeats.brokenLinks).toBe(1);
  });

  it("are none where a member that has just joined takes a while to answer", async () => {
    const state: ClusterState = {
      ...emptyClusterState,
      members: new Map([["c", { nodeId: "c", peerAddress: "127.0.0.1:7411", state: "joining" } as Member]]),
    };
    answer = undefined;
    heartbeats.follow(state);
    await pass(8_000);
    answer = well;
    await pass(2 * heartbeatMs);
    expect(heartbeats.healthOf("c")).toBe("alive");
    expect(heartbeats.splits.partitions).toBe(0);
  });

  it.each([
    { cause: "was running", reported: {}, partitions: 1, stalls: 0 },
    { cause: "has restarted", reported: { uptimeMs: 500n }, partitions: 0, stalls: 0 },
    { cause: "reports no uptime", reported: { uptimeMs: 0n }, partitions: 0, stalls: 0 },
    { cause: "was suspended", reported: { uptimeMs: 3_601_000n }, partitions: 0, stalls: 0 },
    { cause: "has stalled", reported: { stalledMs: 7_000n }, partitions: 0, stalls: 1 },
    { cause: "has stalled only briefly", reported: { stalledMs: 2_000n }, partitions: 1, stalls: 1 },
  ])(
    "are $partitions partitions and $stalls stalls where a silent member $cause",
    async ({ reported, partitions, stalls }) => {
      answer = undefined;
      await pass(8_000);
      answer = { ...well, ...reported };
      await pass(2 * heartbeatMs);
      expect(heartbeats.healthOf("b")).toBe("alive");
      expect([heartbeats.splits.partitions, heartbeats.splits.stalls]).toEqual([partitions, stalls]);
    },
  );

  it.each([
    { times: 1, stallMs: 20_000 },
    { times: 30, stallMs: 300 },
  ])("are none where this broker stalls $times times for $stallMs ms", async ({ times, stallMs }) => {
    answer = undefined;
    for (let i = 0; i < times; i++) {
      nowMs += stallMs;
      await pass(heartbeatMs);
    }
    answer = well;
    await pass(2 * heartbeatMs);
    expect(heartbeats.splits.partitions).toBe(0);
  });

  it.each([
    { claim: "its old term", leadsTerm: 4n, secondLeaders: 0 },
    { claim: "the term of its successor", leadsTerm: 5n, secondLeaders: 1 },
  ])(
    "are $secondLeaders second leaders where a stalled leader claims $claim",
    async ({ leadsTerm, secondLeaders }) => {
      answer = undefined;
      await pass(3_000);
      answer = { ...well, leadsTerm, stalledMs: 3_000n };
      await pass(2 * heartbeatMs);
      expect(heartbeats.splits.secondLeaders).toBe(secondLeaders);
    },
  );

  it.each([
    { claim: "a term whose leader is another", leadsTerms: [4n, 4n], secondLeaders: 1 },
    { claim: "one such term after another", leadsTerms: [4n, 5n], secondLeaders: 2 },
    { claim: "a term that this broker has yet to hear of", leadsTerms: [6n], secondLeaders: 0 },
    { claim: "no term", leadsTerms: [0n], secondLeaders: 0 },
  ])(
    "are $secondLeaders second leaders where a member leads $claim",
    async ({ leadsTerms, secondLeaders }) => {
      for (const leadsTerm of leadsTerms) {
        answer = { ...well, leadsTerm };
        await pass(2 * heartbeatMs);
      }
      expect(heartbeats.splits.secondLeaders).toBe(secondLeaders);
    },
  );
});

describe("after a stall of this process", () => {
  const members = () => ({
    silentMsOf: (id: string) => heartbeats.silentMsOf(id),
    impairmentOf: () => undefined,
    isExcused: (id: string) => heartbeats.isExcused(id),
  });

  it("a member gets no substitute for it, while its own silence counts as before", async () => {
    nowMs += 1_400;
    expect(isAvoided(members(), "b")).toBe(false);
    await pass(2 * heartbeatMs);
    answer = undefined;
    await pass(2 * heartbeatMs);
    expect(isAvoided(members(), "b")).toBe(false);
    nowMs += 101;
    expect(isAvoided(members(), "b")).toBe(true);
  });

  it("a confirmation is expected only for as long as the first pings may take (R11)", async () => {
    expect(heartbeats.expectsConfirmation).toBe(false);
    answer = undefined;
    nowMs += 2_000;
    expect(heartbeats.expectsConfirmation).toBe(true);
    await pass(3 * heartbeatMs);
    expect(heartbeats.expectsConfirmation).toBe(true);
    await pass(heartbeatMs);
    expect([heartbeats.isDoubtful, heartbeats.expectsConfirmation]).toEqual([true, false]);
  });
});
