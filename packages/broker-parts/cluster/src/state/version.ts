import type { ClusterState } from "./cluster-state.ts";
import type { Member } from "./member.ts";

/**
 * Matches the suffix of a broker's version that names its command version, as in `0.1.0+commands.2`. It is semver build metadata,
 * so older brokers ignore it in comparisons and store the string unchanged.
 */
const mark = /[+.]commands\.(\d{1,6})$/;

/**
 * What a broker announces as its version.
 *
 * @param version - of its software, as semver
 * @param knownVersion - the newest version of commands that it knows, those of other state machines on the same log included
 */
export function announcedVersion(version: string, knownVersion: number): string {
  return `${version}${version.includes("+") ? "." : "+"}commands.${knownVersion}`;
}

/**
 * Returns the version to record for a member that must be upgraded before it runs again, as in `0.5.0+ran.0.3.0.commands.14`.
 *
 * @param version - the oldest release that it may return with
 * @param announced - the version that is recorded for it so far
 */
export function assumedVersion(version: string, knownVersion: number, announced: string): string {
  return announcedVersion(`${version}+ran.${softwareVersion(announced)}`, knownVersion);
}

/** Returns the software that a member last ran, from its announced or assumed version. */
export function softwareVersion(announced: string): string {
  return announced.replace(mark, "").replace(/^[\d.]+\+ran\./, "");
}

/** Returns the command version from an announced version. The first release announces none, and supports version 1. */
export function knownCommandVersion(announced: string): number {
  return Number(mark.exec(announced)?.[1] ?? 1);
}

/** Members that apply the log and do not know commands of a version. */
export function membersWithout(version: number, state: ClusterState): Member[] {
  return membersThatApply(state).filter((member) => knownCommandVersion(member.version) < version);
}

/** Returns the newest command version that is supported by every member that applies the log. */
export function commonCommandVersion(state: ClusterState): number {
  const known = membersThatApply(state).map(({ version }) => knownCommandVersion(version));
  return known.length === 0 ? 1 : Math.min(...known);
}

/** A member that has left still applies the log until it has handed over what it holds. */
export function membersThatApply({ members, past }: ClusterState): Member[] {
  const uncleared = new Set(past.flatMap((old) => old.uncleared));
  return [...members.values()].filter(({ nodeId, state }) => state !== "left" || uncleared.has(nodeId));
}
