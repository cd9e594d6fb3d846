import type { ClusterState } from "./state/cluster-state.ts";
import { agreedCommandVersion, oldestCommandVersion } from "./state/command-version.ts";
import type { Member, MemberFacts } from "./state/member.ts";
import { assumedVersion, knownCommandVersion, membersThatApply } from "./state/version.ts";

/** Returns the members whose recorded version is more than one minor version before `version`. */
export function outdatedMembers(state: ClusterState, version: string): Member[] {
  const { major, minor } = numbersOf(version);
  return membersThatApply(state).filter((member) => {
    const recorded = numbersOf(member.version);
    return recorded.major === major && recorded.minor < minor - 1;
  });
}

/**
 * Returns the next update that brings the records of outdated members within one minor version of `version`, or undefined if none is left.
 * The caller has checked that none of these members runs such an old release.
 *
 * The state machine refuses a record that is two minor versions from another. That rule cannot change, because stored logs contain
 * the commands that it refused. So the oldest record advances to one minor version after the next oldest, until all are close enough.
 */
export function nextAssumedUpgrade(state: ClusterState, version: string): MemberFacts | undefined {
  const minorOf = (member: Member): number => numbersOf(member.version).minor;
  const [oldest] = outdatedMembers(state, version).sort((a, b) => minorOf(a) - minorOf(b));
  if (oldest === undefined) return undefined;
  const others = [...state.members.values()].filter((other) => other !== oldest && other.state !== "left");
  const { major, minor } = numbersOf(version);
  const next = Math.min(minor - 1, ...others.map((other) => minorOf(other) + 1));
  const known = Math.max(
    oldestCommandVersion,
    agreedCommandVersion(state),
    knownCommandVersion(oldest.version),
  );
  return { ...oldest, version: assumedVersion(`${major}.${next}.0`, known, oldest.version) };
}

function numbersOf(version: string): { major: number; minor: number } {
  const [major, minor] = version.split(".").map(Number);
  return { major: major!, minor: minor! };
}
