import fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Member } from "../src/state/member.ts";
import {
  planSuccessor,
  planVoters,
  type VoterOptions,
  type VoterSituation,
  voterCount,
} from "../src/voter-plan.ts";

function member(nodeId: string, more: Partial<Member> = {}): Member {
  const addresses = { agentAddress: "127.0.0.1:7400", peerAddress: "127.0.0.1:7401" };
  const rest = {
    zone: "",
    weight: 1,
    version: "0.1.0",
    incarnation: nodeId,
    state: "active",
    sinceMs: 0,
  } as const;
  return { nodeId, ...addresses, ...rest, ...more };
}

function situation(members: readonly Member[], more: Partial<VoterSituation> = {}): VoterSituation {
  const all = new Set(members.filter(({ state }) => state !== "down").map(({ nodeId }) => nodeId));
  const base = { learners: [], silentSinceMs: new Map<string, number>(), nowMs: 1_000_000 };
  return { members, voters: ["a"], leaderId: "a", live: all, caughtUp: all, ...base, ...more };
}

const named = (ids: string): Member[] => [...ids].map((nodeId) => member(nodeId));

/** Carries out plans until there is none. */
function settle(start: VoterSituation, options: Partial<VoterOptions> = {}): VoterSituation {
  let now = start;
  for (let i = 0; i < 100; i++) {
    const plan = planVoters(now, options);
    if (plan === undefined) return now;
    const voters = new Set(now.voters);
    const learners = new Set(now.learners);
    for (const { kind, nodeId } of plan.steps) {
      voters.delete(nodeId);
      learners.delete(nodeId);
      if (kind === "addVoter") voters.add(nodeId);
      if (kind === "addLearner") learners.add(nodeId);
    }
    now = { ...now, voters: [...voters].sort(), learners: [...learners].sort() };
  }
  throw new Error("expected plans to come to an end");
}

describe("voters", () => {
  it.each([
    [0, 0],
    [1, 1],
    [2, 1],
    [3, 3],
    [4, 3],
    [5, 5],
    [6, 5],
    [7, 7],
    [100, 7],
  ])("of %i members are %i, when as many are allowed", (members, voters) =>
    expect(voterCount(members, 7)).toBe(voters),
  );

  it("of two members are one, the other learns", () => {
    expect(settle(situation(named("ab")))).toMatchObject({ voters: ["a"], learners: ["b"] });
  });

  it("become three in one change, when both learners are ready", () => {
    const two = situation(named("abc"), { learners: ["b", "c"], caughtUp: new Set(["a", "b"]) });
    expect(planVoters(two)).toBeUndefined();
    expect(planVoters({ ...two, caughtUp: new Set("abc") })).toEqual({
      steps: [
        { kind: "addVoter", nodeId: "b" },
        { kind: "addVoter", nodeId: "c" },
      ],
      reason: "3 voters for 3 members",
    });
  });

  it("are at most maxVoters", () => {
    expect(settle(situation(named("abcdefghi"))).voters).toHaveLength(5);
    expect(settle(situation(named("abcdefghi")), { maxVoters: 3 }).voters).toHaveLength(3);
    expect(() => planVoters(situation(named("a")), { maxVoters: 4 })).toThrow(
      "expected maxVoters of 1, 3, 5 or 7, got 4",
    );
  });

  it("are spread over zones", () => {
    const zones = { a: "x", b: "x", c: "x", d: "y", e: "z" };
    const members = Object.entries(zones).map(([nodeId, zone]) => member(nodeId, { zone }));
    expect(settle(situation(members), { maxVoters: 3 }).voters).toEqual(["a", "d", "e"]);
  });

  it("move to a zone that has joined later", () => {
    const members = [..."abcdefg"].map((nodeId, i) => member(nodeId, { zone: "xxxyyzz"[i]! }));
    const joined = situation(members, { voters: [..."abcde"], learners: [..."fg"] });
    expect(settle(joined).voters).toEqual([..."abdef"]);
    expect(planVoters({ ...joined, live: new Set("abcdfg") })).toBeUndefined();
  });

  it("that are silent for 5 minutes make room for a learner (R35), not sooner", () => {
    const members = [...named("ab"), member("c", { state: "down" }), member("d")];
    const silentSinceMs = new Map([["c", 700_001]]);
    const now = situation(members, { voters: ["a", "b", "c"], learners: ["d"], silentSinceMs });
    expect(planVoters(now)).toBeUndefined();
    expect(planVoters({ ...now, nowMs: 1_000_001 })?.steps).toEqual([
      { kind: "addVoter", nodeId: "d" },
      { kind: "addLearner", nodeId: "c" },
    ]);
  });

  it("that Raft waits for, and that are silent, make room too, while a majority of the voters before answers", () => {
    const members = [...named("abc"), member("d", { state: "down" }), member("e"), member("f")];
    const voters = { voters: [..."abcde"], votersOutgoing: [..."abc"], learners: ["f"] };
    const now = situation(members, { ...voters, silentSinceMs: new Map([["d", 0]]) });
    expect(planVoters(now)?.steps).toEqual([
      { kind: "addVoter", nodeId: "f" },
      { kind: "addLearner", nodeId: "d" },
    ]);
    const alone = { ...now, voters: [..."ade"], live: new Set("aef") };
    expect(planVoters(alone)).toBeUndefined();
    expect(planVoters({ ...alone, votersOutgoing: [] })).toBeDefined();
  });

  it("stay as they are while no majority of them answers", () => {
    const members = [
      member("a"),
      member("b", { state: "down" }),
      member("c", { state: "down" }),
      member("d"),
    ];
    const silentSinceMs = new Map([
      ["b", 0],
      ["c", 0],
    ]);
    const now = situation(members, { voters: ["a", "b", "c"], learners: ["d"], silentSinceMs });
    expect(planVoters({ ...now, nowMs: 9e9 })).toBeUndefined();
  });

  it("that left go, the leader excepted", () => {
    const left = [member("a", { state: "left" }), member("b"), member("c"), member("d", { state: "left" })];
    const plan = planVoters(
      situation(left, { voters: ["a", "b", "c"], learners: ["d"], live: new Set("abcd") }),
    );
    expect(plan).toEqual({ steps: [{ kind: "remove", nodeId: "d" }], reason: "d left" });
  });

  it("become fewer with the members, those that do not answer first", () => {
    const members = [...named("abd"), member("c", { state: "down" }), member("e", { state: "leaving" })];
    const now = situation(members, { voters: [..."abcde"], live: new Set("abde") });
    expect(planVoters(now)?.steps).toEqual([
      { kind: "addLearner", nodeId: "e" },
      { kind: "addLearner", nodeId: "c" },
    ]);
  });
});

describe("a departing voter", () => {
  const three = (state: Member["state"], more: Partial<VoterSituation>): VoterSituation =>
    situation([...named("ab"), member("c", { state })], { voters: [..."abc"], ...more });

  it.each(["leaving", "left"] as const)("that leads and is %s hands over before any vote moves", (state) => {
    const now = three(state, { leaderId: "c" });
    expect([planVoters(now), planSuccessor(now)]).toEqual([undefined, "a"]);
    expect(planSuccessor({ ...now, live: new Set("bc") })).toBe("b");
    expect(planSuccessor({ ...now, leaderId: "a" })).toBeUndefined();
  });

  it("that is the only voter has a successor promoted, which then takes its vote", () => {
    const now = settle(situation([member("a", { state: "left" }), member("b")], { learners: ["b"] }));
    expect([now.voters, planSuccessor(now)]).toEqual([["a", "b"], "b"]);
    expect(settle({ ...now, leaderId: "b" })).toMatchObject({ voters: ["b"], learners: [] });
  });

  it("of three votes while it hands over, and leaves two voters until it is removed", () => {
    expect(planVoters(three("leaving", {}))).toBeUndefined();
    const uncleared = settle(three("left", { uncleared: new Set("c") }));
    expect(uncleared).toMatchObject({ voters: ["a", "b"], learners: ["c"] });
    const cleared = settle({ ...uncleared, uncleared: new Set() });
    expect(cleared).toMatchObject({ voters: ["a", "b"], learners: [] });
    expect(settle({ ...cleared, members: named("ab") })).toMatchObject({ voters: ["a"], learners: ["b"] });
  });

  it("keeps its vote while one of the two that stay does not answer", () => {
    expect(planVoters(three("left", { live: new Set("ac") }))).toBeUndefined();
  });

  it("is replaced by a learner in one change", () => {
    const members = [...named("abd"), member("c", { state: "leaving" })];
    expect(planVoters(situation(members, { voters: [..."abc"], learners: ["d"] }))?.steps).toEqual([
      { kind: "addVoter", nodeId: "d" },
      { kind: "addLearner", nodeId: "c" },
    ]);
  });
});

it("always come to the number that is called for, without a step that would lose the quorum", () => {
  const ids = [..."abcdefghi"];
  const state = fc.constantFrom("active", "joining", "down", "leaving", "left") as fc.Arbitrary<
    Member["state"]
  >;
  const cluster = fc.record({
    states: fc.array(state, { minLength: 9, maxLength: 9 }),
    zones: fc.array(fc.constantFrom("x", "y", "z"), { minLength: 9, maxLength: 9 }),
    voters: fc.subarray(ids.slice(1), { maxLength: 6 }),
  });
  fc.assert(
    fc.property(cluster, ({ states, zones, voters: others }) => {
      const members = ids.map((nodeId, i) =>
        member(nodeId, { zone: zones[i]!, state: nodeId === "a" ? "active" : states[i]! }),
      );
      const voters = ["a", ...others].sort();
      const silentSinceMs = new Map(
        members.filter(({ state: s }) => s === "down").map(({ nodeId }) => [nodeId, 0]),
      );
      const start = situation(members, { voters, silentSinceMs });
      const live = voters.filter((nodeId) => start.live.has(nodeId)).length;
      const end = settle(start);
      if (live * 2 <= voters.length) {
        expect(end).toEqual(start);
        return;
      }
      const standing = members.filter(({ state: s }) => s !== "left" && s !== "leaving");
      const able = standing.filter(({ state: s }) => s !== "down").length;
      const wanted = voterCount(standing.length, 5);
      // Members that are down keep their vote when none can replace them.
      if (able >= (standing.length === 2 ? 2 : wanted)) {
        // Two that stay keep their votes, and a third that is still leaving keeps its own.
        const counts = standing.length === 2 ? [1, 2, 3] : [wanted];
        expect(counts).toContain(end.voters.length);
        expect(end.voters.every((nodeId) => start.live.has(nodeId))).toBe(true);
      }
      expect(end.voters.filter((nodeId) => start.live.has(nodeId)).length * 2).toBeGreaterThan(
        end.voters.length,
      );
      const all = [...end.voters, ...end.learners].sort();
      expect(all).toEqual(expect.arrayContaining(standing.map(({ nodeId }) => nodeId)));
    }),
    { numRuns: 500, ...(process.env.SEED !== undefined && { seed: Number(process.env.SEED) }) },
  );
});
