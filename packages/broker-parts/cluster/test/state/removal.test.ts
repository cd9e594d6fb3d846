import { describe, expect, it } from "vitest";
import { nextMembershipChange } from "../../src/next-membership-change.ts";
import { applyCommand } from "../../src/state/apply-command.ts";
import {
  type ClusterState,
  decodeState,
  emptyClusterState,
  encodeState,
} from "../../src/state/cluster-state.ts";
import type { ClusterCommand } from "../../src/state/command.ts";
import type { MemberFacts } from "../../src/state/member.ts";
import { removedCertificate } from "../../src/state/removal.ts";
import { announcedVersion } from "../../src/state/version.ts";

const parameters = {
  vnodes: 10,
  hash: "crc32-fmix32",
  seed: 0,
  shardBucketMs: 3_600_000,
  replicationFactor: 1,
};

function facts(nodeId: string, incarnation = `${nodeId}1`): MemberFacts {
  const addresses = { agentAddress: `${nodeId}:7400`, peerAddress: `${nodeId}:7401` };
  return { nodeId, incarnation, ...addresses, zone: "", weight: 1, version: announcedVersion("0.1.0", 2) };
}

function join(nodeId: string, incarnation?: string): ClusterCommand {
  return { kind: "join", clusterId: "c1", member: facts(nodeId, incarnation), atMs: 2 };
}

function after(state: ClusterState, ...commands: ClusterCommand[]): ClusterState {
  return commands.reduce(applyCommand, state);
}

/** Two brokers with a share, which know all commands. */
const two = after(
  emptyClusterState,
  { kind: "form", clusterId: "c1", scope: "shared", member: facts("a"), parameters, atMs: 1 },
  join("b"),
  { kind: "activate", nodeId: "b", atMs: 2 },
  { kind: "raiseCommandVersion", version: 2, atMs: 3 },
);
const down: ClusterCommand = { kind: "markDown", nodeId: "b", atMs: 4 };
const expel: ClusterCommand = { kind: "expel", nodeId: "b", atMs: 5_000 };
const refusal = {
  code: "CLUSTER_REMOVED",
  message:
    "b was removed from the cluster at 1970-01-01T00:00:05.000Z: to let it in again run monctl cluster readmit b",
};

function refused(run: () => unknown): unknown {
  try {
    run();
  } catch (error) {
    const { code, message } = error as typeof refusal;
    return { code, message };
  }
  return undefined;
}

describe("a broker that an operator has removed", () => {
  it("is kept out from that moment on, until it is readmitted", () => {
    const dead = after(two, down, expel);
    const forgotten = after(dead, expel);
    expect([dead.members.get("b")?.state, forgotten.members.has("b")]).toEqual(["left", false]);
    for (const state of [dead, forgotten, decodeState(encodeState(forgotten))])
      expect(refused(() => after(state, join("b")))).toEqual(refusal);
    const readmitted = after(forgotten, { kind: "readmit", nodeId: "b", atMs: 6 }, join("b"));
    expect(readmitted.members.get("b")?.state).toBe("joining");
  });

  it("does not come back while its share goes to the others, either", () => {
    const local = { ...two, scope: "local" } as const;
    const leaving = after(local, down, expel);
    expect(leaving.members.get("b")?.state).toBe("down");
    const up: ClusterCommand = { kind: "markUp", nodeId: "b", incarnation: "b1", atMs: 6 };
    expect(refused(() => after(leaving, up))).toEqual(refusal);
    const situation = {
      leaderId: "a",
      healthOf: () => "alive" as const,
      answeringAs: (id: string) => `${id}1`,
      caughtUp: new Set<string>(),
      mayActivate: true,
      replaceAfterMs: 0,
      nowMs: 7,
    };
    expect(nextMembershipChange({ ...situation, state: after(local, down) })?.kind).toBe("markUp");
    expect(nextMembershipChange({ ...situation, state: leaving })).toBeUndefined();
  });

  it("may be replaced by one of its id with another disk, and a certificate that was made since", () => {
    const forgotten = after(two, down, expel, expel);
    expect(after(forgotten, join("b", "b2")).members.get("b")?.state).toBe("joining");
    const certificates = [4_000, 5_000, 6_000].map((validFromMs) => ({ nodeId: "b", validFromMs }));
    expect(certificates.map((certificate) => removedCertificate(forgotten, certificate))).toEqual([
      refusal.message,
      refusal.message,
      undefined,
    ]);
    expect(removedCertificate(forgotten, { nodeId: "a", validFromMs: 0 })).toBeUndefined();
  });

  it("is not one that the cluster has replaced by itself", () => {
    const remove: ClusterCommand = { kind: "remove", nodeId: "b", atMs: 5 };
    expect(after(two, down, remove, remove, join("b")).members.get("b")?.state).toBe("joining");
  });

  it("is one of at most 1,000; beyond them the first could come back", () => {
    let state = two;
    for (let i = 0; i <= 1_000; i++) {
      const nodeId = `n${i}`;
      state = after(state, join(nodeId), { kind: "expel", nodeId, atMs: 10 + i });
    }
    expect([state.removed?.size, after(state, join("n0")).members.has("n0")]).toEqual([1_000, true]);
    expect(() => after(state, join("n1"))).toThrow("monctl cluster readmit n1");
  });

  it("has to have been one to be readmitted", () => {
    expect(() => after(two, { kind: "readmit", nodeId: "b", atMs: 6 })).toThrow(
      "b is not among the removed brokers",
    );
  });
});
