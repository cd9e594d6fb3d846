import { create } from "@bufbuild/protobuf";
import {
  GetRaftStatusResponseSchema,
  GetRingResponseSchema,
  ListMembersResponseSchema,
  MemberState,
  PeerHealth,
} from "@mon/proto";
import { describe, expect, it } from "vitest";
import { memberRows } from "../src/cluster/member-row.ts";
import { messages } from "../src/cluster/messages.ts";
import { Format } from "../src/i18n/format.ts";

const answer = {
  members: create(ListMembersResponseSchema, {
    leaderId: "n1",
    members: [
      { facts: { nodeId: "n1" }, state: MemberState.ACTIVE },
      { facts: { nodeId: "n2" }, state: MemberState.ACTIVE, health: PeerHealth.ALIVE, silentMs: 300n },
      { facts: { nodeId: "n3" }, state: MemberState.ACTIVE, health: PeerHealth.SUSPECT, silentMs: 4_000n },
      { facts: { nodeId: "n4" }, state: MemberState.DOWN, health: PeerHealth.DOWN, silentMs: 90_000n },
    ],
  }),
  ring: create(GetRingResponseSchema, { ring: { members: [{ nodeId: "n1", share: 0.6 }] } }),
  raft: create(GetRaftStatusResponseSchema, {
    nodeId: "n1",
    role: "leader",
    lastIndex: 20n,
    committed: 18n,
    applied: 18n,
    voters: ["n1", "n2", "n3"],
    learners: ["n4"],
    followers: [
      { nodeId: "n2", match: 20n, state: "replicate", isActive: true },
      { nodeId: "n3", match: 12n, state: "probe", isActive: false },
    ],
  }),
};

describe("the table of members", () => {
  const rows = memberRows(answer, messages.en, new Format("en", "UTC", () => 0));

  it("judges a member by its state and its heartbeats, whichever is worse", () => {
    expect(rows.map(({ level }) => level)).toEqual(["good", "good", "warning", "bad"]);
    expect(rows.map(({ heartbeat }) => heartbeat)).toEqual([
      "this broker",
      "300\u00a0ms ago",
      "suspect, silent for 4\u00a0s",
      "silent for 1\u00a0min 30\u00a0s",
    ]);
  });

  it("says who leads, votes and learns, and how far each is behind the leader's log", () => {
    expect(rows.map(({ part }) => part)).toEqual(["leads", "votes", "votes", "learns"]);
    expect(rows.map(({ behind }) => behind)).toEqual([0, 0, 8, null]);
    expect(rows.map(({ sending }) => sending)).toEqual(["", "replicate", "probe", ""]);
  });

  it("has no share of a member that is not on the ring", () => {
    expect(rows.map(({ share }) => share)).toEqual([0.6, null, null, null]);
  });
});
