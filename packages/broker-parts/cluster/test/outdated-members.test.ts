import { expect, it } from "vitest";
import { nextAssumedUpgrade } from "../src/outdated-members.ts";
import { applyCommand } from "../src/state/apply-command.ts";
import { type ClusterState, emptyClusterState } from "../src/state/cluster-state.ts";
import type { ClusterCommand } from "../src/state/command.ts";
import { oldestCommandVersion } from "../src/state/command-version.ts";
import type { MemberFacts } from "../src/state/member.ts";
import { announcedVersion, commonCommandVersion, softwareVersion } from "../src/state/version.ts";

function facts(nodeId: string, version: string): MemberFacts {
  return { nodeId, incarnation: nodeId, agentAddress: "", peerAddress: "", zone: "", weight: 1, version };
}

function clusterOf([first, ...others]: readonly string[]): ClusterState {
  const { parameters } = emptyClusterState;
  const commands: ClusterCommand[] = [
    { kind: "form", clusterId: "c", scope: "shared", member: facts("a", first!), parameters, atMs: 1 },
    ...others.map(
      (version, i) => ({ kind: "join", clusterId: "c", member: facts(`m${i}`, version), atMs: 1 }) as const,
    ),
  ];
  return commands.reduce(applyCommand, emptyClusterState);
}

it.each([
  [["0.1.0", "0.1.0", "0.1.0"]],
  [["0.2.0+commands.4", "0.3.0+1a2b3c4.commands.11", "0.2.0+commands.4"]],
  [["0.5.0+commands.14", "0.4.0+commands.13"]],
])(
  "the state machine accepts the records of %j up to each later release, and keeps what they ran",
  (stored) => {
    let state = clusterOf(stored);
    for (const release of ["0.6.0", "0.9.0"]) {
      const own = facts("a", announcedVersion(release, 15));
      for (
        let member = nextAssumedUpgrade(state, release);
        member;
        member = nextAssumedUpgrade(state, release)
      )
        state = applyCommand(state, { kind: "update", member, atMs: 2 });
      state = applyCommand(state, { kind: "update", member: own, atMs: 3 });
      expect(commonCommandVersion(state)).toBe(oldestCommandVersion);
      expect(Array.from(state.members.values(), ({ version }) => softwareVersion(version))).toEqual([
        release,
        ...stored.slice(1).map(softwareVersion),
      ]);
    }
  },
);
