/**
 * Assigns the hosts of a query to the members that evaluate them.
 *
 * Every acknowledged sample is on a member that has responded to the survey (R23). A copy of a period is therefore complete if each
 * other member has nothing of it, or has the same checksum. Why copies differ does not matter.
 */
import { blockMs, type TimeRange } from "@mon/store";
import { type HostShare, unknownChecksum } from "@mon/store/internal";
import type { Topology } from "../topology.ts";
import { HostInstances } from "./host-instances.ts";
import type { Survey } from "./survey.ts";

export interface SharePlanInput {
  /** The broker that plans. It reads the hosts of which no member has a useful copy. */
  readonly nodeId: string;
  readonly topology: Topology;
  readonly range: TimeRange;
  readonly boundsMs: readonly number[];
  /** The responses, by member. */
  readonly surveys: ReadonlyMap<string, Survey>;
  /** Lets hosts with a value of `instance` in common be in different shares, for a reader that merges no series. */
  readonly separatesLinked?: boolean | undefined;
  /** Yields to the event loop. */
  readonly breathe: () => Promise<void>;
}

interface Member extends Survey {
  readonly nodeId: string;
  readonly weight: number;
  /** The offset of each host in `checksums`. */
  readonly offsets: Map<string, number>;
  readonly complete: string[];
  readonly incomplete: string[];
  /** Covers the periods in which its copy of any of `incomplete` differs. */
  differing: TimeRange | undefined;
}

const hostsPerTurn = 500;
/**
 * Writes are in flight for a few hosts at any time. If their copies differ in the whole range, the planning broker reads up to this many
 * itself, and up to an eighth of all, which saves each member a call to all others.
 */
const gatheredHostsMax = 16;
/** A selection is small if the number of its hosts, times the length of its range in units of `periodMs`, is at most `size`. */
const smallSelection = { size: 128, periodMs: 600_000 } as const;

/** @returns the shares in a repeatable order, or undefined if the planning broker would have to read all hosts */
export async function planShares(input: SharePlanInput): Promise<HostShare[] | undefined> {
  const { nodeId, topology, range, breathe } = input;
  const hosts = new HostInstances();
  const members = await membersOf(input, hosts);
  const isSmall =
    hosts.byHost.size * Math.ceil(lengthOf(range) / smallSelection.periodMs) <= smallSelection.size;
  const costOf = isSmall ? (member: Member): number => callCostOf(member, nodeId) : loadOf;
  const gathered: string[] = [];
  const gatheredMax = Math.min(gatheredHostsMax, hosts.byHost.size / 8);
  for (const [index, hostId] of [...hosts.byHost.keys()].sort().entries()) {
    if ((index + 1) % hostsPerTurn === 0) await breathe();
    const isLinked = !input.separatesLinked && hosts.linked.has(hostId);
    const best = isLinked ? undefined : bestCopy(hostId, members, input, costOf);
    if (best === undefined || (lengthOf(best.differing) === lengthOf(range) && gathered.length < gatheredMax))
      gathered.push(hostId);
    else if (best.differing === undefined) best.member.complete.push(hostId);
    else {
      best.member.incomplete.push(hostId);
      best.member.differing = hullOf(best.differing, best.member.differing);
    }
  }
  if (gathered.length > 0 && gathered.length === hosts.byHost.size) return undefined;

  const shares: HostShare[] = [];
  const add = (
    member: Pick<Member, "nodeId" | "storeMark">,
    hostIds: string[],
    differing?: TimeRange,
  ): void => {
    const copy = { epoch: topology.epoch, storeMark: member.storeMark, keptFromMs: range.startMs, differing };
    if (hostIds.length > 0) shares.push({ ...hosts.shareOf(member.nodeId, hostIds), copy });
  };
  for (const member of members) {
    add(member, member.complete);
    add(member, member.incomplete, member.differing);
  }
  add({ nodeId, storeMark: "" }, gathered, range);
  return shares;
}

/** Indexes the surveys, and adds their hosts to `hosts`. The planning broker is first, so that it wins ties. */
async function membersOf(
  { nodeId: ownId, topology, surveys, boundsMs, breathe }: SharePlanInput,
  hosts: HostInstances,
): Promise<Member[]> {
  const members: Member[] = [];
  for (const nodeId of new Set([ownId, ...[...surveys.keys()].sort()])) {
    const survey = surveys.get(nodeId);
    if (survey === undefined) continue;
    const offsets = new Map<string, number>();
    for (const [hostId, instances] of survey.hosts) {
      offsets.set(hostId, offsets.size * (boundsMs.length - 1));
      for (const instance of instances) hosts.add(hostId, instance);
      if (offsets.size % (4 * hostsPerTurn) === 0) await breathe();
    }
    const weight = topology.inForce.ring.members.find(({ id }) => id === nodeId)?.weight ?? 1;
    members.push({ ...survey, nodeId, weight, offsets, complete: [], incomplete: [], differing: undefined });
  }
  return members;
}

interface Copy {
  readonly member: Member;
  readonly differing: TimeRange | undefined;
}

/**
 * Returns the most complete copy of a host, and among equal ones that of the member with the least cost. Only owners are considered, because any
 * other member may hand its copy off before it has been read (R25).
 */
function bestCopy(
  hostId: string,
  members: readonly Member[],
  input: SharePlanInput,
  costOf: (member: Member) => number,
): Copy | undefined {
  const owners = input.topology.lastingOwners(hostId, input.range);
  const holders = members.filter(({ offsets }) => offsets.has(hostId));
  let best: Copy | undefined;
  for (const member of holders) {
    if (!owners.includes(member.nodeId)) continue;
    const differing = differingRange(hostId, member, holders, input);
    if (
      best === undefined ||
      (lengthOf(differing) - lengthOf(best.differing) || costOf(member) - costOf(best.member)) < 0
    )
      best = { member, differing };
  }
  return best;
}

/** Returns a range outside of which a member has every sample of a host that any holder has. */
function differingRange(
  hostId: string,
  member: Member,
  holders: readonly Member[],
  { range, boundsMs }: SharePlanInput,
): TimeRange | undefined {
  const offset = member.offsets.get(hostId)!;
  let differing: TimeRange | undefined;
  for (const other of holders) {
    if (other === member) continue;
    const otherOffset = other.offsets.get(hostId)!;
    for (let period = 0; period < boundsMs.length - 1; period++) {
      const checksum = other.checksums[otherOffset + period];
      if (checksum === 0n || (checksum === member.checksums[offset + period] && checksum !== unknownChecksum))
        continue;
      const startMs = Math.max(boundsMs[period]!, range.startMs);
      differing = hullOf(
        { startMs, endMs: Math.min(boundsMs[period + 1]! + blockMs, range.endMs) },
        differing,
      );
    }
  }
  return differing;
}

function loadOf({ complete, incomplete, weight }: Member): number {
  return (complete.length + incomplete.length) / weight;
}

/** For a small selection, a call costs more than the work. This prefers the planning broker, and then the one that has the most hosts. */
function callCostOf(member: Member, ownId: string): number {
  return member.nodeId === ownId ? Number.MIN_SAFE_INTEGER : -loadOf(member);
}

function lengthOf(range: TimeRange | undefined): number {
  return range === undefined ? 0 : range.endMs - range.startMs + 1;
}

/** Returns the smallest range that covers both. */
export function hullOf(a: TimeRange, b: TimeRange = a): TimeRange {
  return { startMs: Math.min(a.startMs, b.startMs), endMs: Math.max(a.endMs, b.endMs) };
}
