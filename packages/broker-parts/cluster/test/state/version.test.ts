import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { nextMembershipChange } from "../../src/next-membership-change.ts";
import { applyCommand, assertAgreed } from "../../src/state/apply-command.ts";
import { ClusterFsm } from "../../src/state/cluster-fsm.ts";
import {
  type ClusterState,
  decodeState,
  emptyClusterState,
  encodeState,
} from "../../src/state/cluster-state.ts";
import { type ClusterCommand, encodeCommand } from "../../src/state/command.ts";
import { agreedCommandVersion, safeDefaultsSince } from "../../src/state/command-version.ts";
import { announcedVersion, softwareVersion } from "../../src/state/version.ts";

const released = "0.1.0";
const today = announcedVersion("0.1.0", 2);
const parameters = {
  vnodes: 150,
  hash: "crc32-fmix32",
  seed: 0,
  shardBucketMs: 3_600_000,
  replicationFactor: 2,
};

function facts(nodeId: string, version: string) {
  const addresses = { agentAddress: `${nodeId}:7400`, peerAddress: `${nodeId}:7401` };
  return { nodeId, incarnation: `${nodeId}1`, ...addresses, zone: "", weight: 1, version };
}

/** A cluster of brokers with these versions, each with a share. */
function cluster(versions: Readonly<Record<string, string>>): ClusterState {
  const [first, ...others] = Object.entries(versions);
  const commands: ClusterCommand[] = [
    { kind: "form", clusterId: "c1", scope: "shared", member: facts(...first!), parameters, atMs: 1 },
    ...others.flatMap(([nodeId, theirs]): ClusterCommand[] => [
      { kind: "join", clusterId: "c1", member: facts(nodeId, theirs), atMs: 1 },
      { kind: "activate", nodeId, atMs: 1 },
    ]),
  ];
  return commands.reduce(applyCommand, emptyClusterState);
}

function next(state: ClusterState) {
  return nextMembershipChange({
    state,
    leaderId: "a",
    healthOf: () => "alive",
    answeringAs: (nodeId) => `${nodeId}1`,
    caughtUp: new Set(),
    mayActivate: true,
    replaceAfterMs: 0,
    nowMs: 9,
  });
}

const raise: ClusterCommand = { kind: "raiseCommandVersion", version: 2, atMs: 9 };

describe("the version of commands", () => {
  it("is raised by the leader once all members know it", () => {
    expect(next(cluster({ a: today, b: released }))).toBeUndefined();
    const upgraded = cluster({ a: today, b: today });
    expect(next(upgraded)).toEqual(raise);
    const raised = applyCommand(upgraded, raise);
    expect([agreedCommandVersion(upgraded), agreedCommandVersion(raised), next(raised)]).toEqual([
      1,
      2,
      undefined,
    ]);
  });

  it("waits for a member that is down, not for one that has left and holds nothing", () => {
    const mixed = cluster({ a: today, b: released });
    const down = applyCommand(mixed, { kind: "markDown", nodeId: "b", atMs: 2 });
    expect(() => applyCommand(down, raise)).toThrow(
      "not all brokers know this change: upgrade b (0.1.0) first",
    );
    expect(next(applyCommand(mixed, { kind: "leave", nodeId: "b", atMs: 2 }))).toEqual(raise);
  });

  it("keeps out brokers that do not know it, also those that go back to a released version", () => {
    const raised = applyCommand(cluster({ a: today, b: today }), raise);
    const old = (nodeId: string) => () =>
      applyCommand(raised, { kind: "join", clusterId: "c1", member: facts(nodeId, released), atMs: 3 });
    for (const nodeId of ["b", "c"]) {
      expect(old(nodeId)).toThrow(
        `${nodeId} runs 0.1.0, which does not know what the other brokers have agreed on since they were upgraded`,
      );
    }
  });

  it("is raised as far as all members know it, also by commands of other state machines on the log", () => {
    const [newer, newest] = [announcedVersion("0.1.0", 3), announcedVersion("0.1.0", 4)];
    expect(next(cluster({ a: newest, b: newer, c: newest }))).toEqual({ ...raise, version: 3 });
    expect(next(applyCommand(cluster({ a: newest, b: today }), raise))).toBeUndefined();
  });

  it("stops a member that does not know it once the others agree on it, and not before", () => {
    const entry = (command: ClusterCommand, index: number) =>
      ({ index, term: 1, type: "command", data: encodeCommand(command), timestampMs: 0 }) as const;
    const [newer, raiseAgain] = [announcedVersion("0.1.0", 3), { ...raise, version: 3 }];
    const form = { kind: "form", clusterId: "c1", scope: "shared", parameters, atMs: 1 } as const;
    const join = { kind: "join", clusterId: "c1", member: facts("b", today), atMs: 1 } as const;
    const log = [{ ...form, member: facts("a", newer) }, join, raiseAgain].map(entry);
    for (const knownVersion of [2, 3]) {
      const fsm = new ClusterFsm(undefined, knownVersion);
      expect(fsm.apply(log).map(({ ok }) => ok)).toEqual([true, true, false]);
      const alone = [{ kind: "remove", nodeId: "b", atMs: 2 } as const, raiseAgain].map(entry);
      const apply = () => fsm.apply(alone);
      if (knownVersion === 3) expect(apply()).toMatchObject([{ ok: true }, { ok: true }]);
      else expect(apply).toThrow("use commands of version 3, which this one does not know: upgrade it");
    }
  });

  it("allows an operator's token only when all members know the role, and keeps it in images", () => {
    const grant = { role: "reader", isOperator: true, hostPattern: "*", note: "Ann" } as const;
    const add = {
      kind: "addToken",
      id: "0".repeat(16),
      secretHash: "0".repeat(64),
      ...grant,
      atMs: 2,
    } as const;
    const [old, current] = [announcedVersion("0.1.0", 10), announcedVersion("0.1.0", 11)];
    const mixed = applyCommand(cluster({ a: current, b: old }), { ...raise, version: 10 });
    expect(() => assertAgreed(mixed, add)).toThrow(/upgrade/);
    const upgraded = applyCommand(cluster({ a: current }), { ...raise, version: 11 });
    expect(decodeState(encodeState(applyCommand(upgraded, add)), 11).tokens.get(add.id)).toMatchObject(grant);
  });

  it("allows commands of the first version in a mixed cluster", () => {
    const leave: ClusterCommand = { kind: "leave", nodeId: "b", atMs: 2 };
    expect(() => assertAgreed(cluster({ a: today, b: released }), leave)).not.toThrow();
  });

  it("is announced by build metadata, which released brokers ignore", () => {
    expect([today, softwareVersion(today), softwareVersion("0.2.0-rc.1")]).toEqual([
      "0.1.0+commands.2",
      "0.1.0",
      "0.2.0-rc.1",
    ]);
    expect(softwareVersion(announcedVersion("0.2.0+build.7", 2))).toBe("0.2.0+build.7");
  });

  it("is that of images, so that a broker which cannot know the rules reads none", () => {
    const upgraded = cluster({ a: today });
    const versionOf = (state: ClusterState) => JSON.parse(Buffer.from(encodeState(state)).toString()).version;
    const raised = applyCommand(upgraded, raise);
    expect([versionOf(upgraded), versionOf(raised)]).toEqual([1, 2]);
    expect(encodeState(decodeState(encodeState(raised)))).toEqual(encodeState(raised));
  });
});

describe("a log that was written before", () => {
  it.each([
    ["by the first release", "ae59091"],
    ["with version 2 of the commands", "commands-2"],
    ["with deletes, in version 7 of the commands", "commands-7"],
    ["with evictions, in version 9 of the commands", "commands-9"],
    ["with sharding by host, in version 12 of the commands", "commands-12"],
    ["with the zone quorum, in version 13 of the commands", "commands-13"],
    ["with the token of a proxy, in version 14 of the commands", "commands-14"],
    ["with the peer secret, in version 15 of the commands", "commands-15"],
    ["with virtual nodes, in version 15 of the commands", "commands-15-vnodes"],
  ])("%s gives the same outcomes and fingerprints", (_, name) => {
    const url = new URL(`../fixtures/released/${name}.log`, import.meta.url);
    const fsm = new ClusterFsm(undefined, safeDefaultsSince);
    const lines = readFileSync(url, "utf8").trimEnd().split("\n");
    for (const [i, line] of lines.entries()) {
      const [hash, outcome, ...command] = line.split(" ");
      const data = Buffer.from(command.join(" "));
      const [got] = fsm.apply([{ index: i + 1, term: 1, type: "command", data, timestampMs: 0 }]);
      expect([i, fsm.hash(), got!.ok ? "ok" : got!.code]).toEqual([i, hash, outcome]);
    }
    expect(lines.length).toBeGreaterThan(200);
  });
});
