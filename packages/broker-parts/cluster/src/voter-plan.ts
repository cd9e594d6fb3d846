import type { Member } from "./state/member.ts";

/** The input of voter planning. */
export interface VoterSituation {
  readonly members: readonly Member[];
  /** The membership of Raft, committed. */
  readonly voters: readonly string[];
  /** The old voters during a joint configuration. A majority of them must agree too. */
  readonly votersOutgoing?: readonly string[];
  readonly learners: readonly string[];
  readonly leaderId: string;
  /** Members that answer now; the leader among them. */
  readonly live: ReadonlySet<string>;
  /** Since when those that do not answer have been silent; by the same clock as `nowMs`. */
  readonly silentSinceMs: ReadonlyMap<string, number>;
  /** Members whose log is close enough to the leader's to count on them. */
  readonly caughtUp: ReadonlySet<string>;
  /** Members that may still hold data of an earlier ring. One that has left stays a learner until it has handed that data over. */
  readonly uncleared?: ReadonlySet<string>;
  readonly nowMs: number;
}

/** Options of {@link planVoters}. */
export interface VoterOptions {
  /** The maximum number of voters: 1, 3, 5 or 7. Default 5. More voters tolerate more failures, and make every commit slower. */
  readonly maxVoters: number;
  /** How long a voter may be silent before a learner replaces it. Default 300,000 ms (R35). */
  readonly replaceAfterMs: number;
}

/** The defaults. */
const defaultVoterOptions: VoterOptions = Object.freeze({ maxVoters: 5, replaceAfterMs: 300_000 });

/** One step of a change of Raft's membership; all steps of a plan are one joint change. */
export interface VoterStep {
  readonly kind: "addVoter" | "addLearner" | "remove";
  readonly nodeId: string;
}

/** What to change next, and why. */
export interface VoterPlan {
  readonly steps: readonly VoterStep[];
  readonly reason: string;
}

/** Returns how many voters a cluster should have. The number is odd, because one more voter would tolerate no further failure. */
export function voterCount(members: number, maxVoters: number): number {
  if (members < 3) return Math.min(members, 1);
  const odd = members % 2 === 1 ? members : members - 1;
  return Math.min(odd, maxVoters, 7);
}

/**
 * The next change of Raft's membership, or undefined when there is nothing to do, or nothing that is safe now. A plan needs answers from
 * a majority of the voters before it and of those after it: otherwise it would not commit, or nothing after it would.
 *
 * In this order: learners that left are removed; new members become learners; departing voters give up their votes; a voter that has
 * been silent for long is replaced by a learner; learners become voters until there are {@link voterCount}, spread over the zones;
 * surplus voters become learners; votes move to zones that have too few. No plan takes the leader's vote: a departing leader first hands
 * over to {@link planSuccessor}. O(members²), for some dozens.
 *
 * @throws {RangeError} for `maxVoters` that is not 1, 3, 5 or 7
 */
export function planVoters(
  situation: VoterSituation,
  options: Partial<VoterOptions> = {},
): VoterPlan | undefined {
  const resolved = { ...defaultVoterOptions, ...options };
  if (![1, 3, 5, 7].includes(resolved.maxVoters)) {
    throw new RangeError(`expected maxVoters of 1, 3, 5 or 7, got ${resolved.maxVoters}`);
  }
  const rules = [removal, newcomers, departure, replacement, addition, reduction, balance];
  for (const rule of rules) {
    const plan = rule(situation, resolved);
    if (plan !== undefined && isSafe(situation, plan.steps)) return plan;
  }
  return undefined;
}

/**
 * The voter to which a departing leader should transfer the leadership. Undefined when the leader stays, or when no voter that stays
 * can lead yet; {@link planVoters} then promotes one.
 */
export function planSuccessor(situation: VoterSituation): string | undefined {
  const { members, leaderId, live, caughtUp } = situation;
  if (candidates(members).some(({ nodeId }) => nodeId === leaderId)) return undefined;
  return stayingVoters(situation).find((nodeId) => live.has(nodeId) && caughtUp.has(nodeId));
}

type Rule = (situation: VoterSituation, options: VoterOptions) => VoterPlan | undefined;

const removal: Rule = (situation) => {
  const gone = situation.learners.filter((nodeId) => !needsLog(situation, nodeId));
  return gone.length === 0 ? undefined : { steps: gone.map(remove), reason: `${gone.join(", ")} left` };
};

const newcomers: Rule = ({ members, voters, learners }) => {
  const known = new Set([...voters, ...learners]);
  const added = candidates(members).filter(({ nodeId }) => !known.has(nodeId));
  if (added.length === 0) return undefined;
  const names = added.map(({ nodeId }) => nodeId);
  return { steps: names.map(addLearner), reason: `${names.join(", ")} joined` };
};

/** Moves the votes of members that are leaving or have left to members that stay. */
const departure: Rule = (situation, { maxVoters }) => {
  const { members, voters, live, leaderId } = situation;
  const staying = stayingVoters(situation);
  const departing = voters.filter((nodeId) => !staying.includes(nodeId));
  if (departing.length === 0) return undefined;
  const reason = `${departing.join(", ")} ${departing.length === 1 ? "departs" : "depart"}`;
  const wanted = remainingVoterCount(members, maxVoters);
  const promoted = spread(situation, staying, wanted - staying.length);
  if (departing.includes(leaderId)) {
    const needsSuccessor = promoted.length > 0 && !staying.some((nodeId) => live.has(nodeId));
    return needsSuccessor ? { steps: promoted.map(addVoter), reason } : undefined;
  }
  const demoted = surplus(situation, staying, wanted);
  const remaining = staying.length + promoted.length - demoted.length;
  // A member that still hands over its data keeps a vote that no other can take: three voters tolerate a failure, and two do not.
  const vacant = (wanted === 2 ? 3 : wanted) - remaining;
  const kept = departing
    .filter((id) => members.some(({ nodeId, state }) => nodeId === id && state === "leaving"))
    .sort((a, b) => Number(live.has(b)) - Number(live.has(a)))
    .slice(0, vacant);
  if (remaining + kept.length < Math.min(wanted, 2)) return undefined;
  const released = departing.filter((nodeId) => !kept.includes(nodeId));
  const steps = [
    ...promoted.map(addVoter),
    ...released.map((nodeId) => (needsLog(situation, nodeId) ? addLearner(nodeId) : remove(nodeId))),
    ...demoted.map(addLearner),
  ];
  return steps.length === 0 ? undefined : { steps, reason };
};

const replacement: Rule = (situation, { replaceAfterMs }) => {
  const { voters, silentSinceMs, live, nowMs } = situation;
  const dead = voters.find((nodeId) => {
    const sinceMs = silentSinceMs.get(nodeId);
    return !live.has(nodeId) && sinceMs !== undefined && nowMs - sinceMs >= replaceAfterMs;
  });
  if (dead === undefined) return undefined;
  const kept = voters.filter((nodeId) => nodeId !== dead);
  const [successor] = spread(situation, kept, 1);
  if (successor === undefined) return undefined;
  const steps = [addVoter(successor), addLearner(dead)];
  return { steps, reason: `${dead} has been silent for ${nowMs - silentSinceMs.get(dead)!} ms` };
};

const addition: Rule = (situation, { maxVoters }) => {
  const { members, voters } = situation;
  const wanted = voterCount(candidates(members).length, maxVoters);
  if (voters.length >= wanted) return undefined;
  const found = spread(situation, voters, wanted - voters.length);
  // The number of voters stays odd, because an even number needs a larger quorum and tolerates no further failure.
  const count = found.length - ((voters.length + found.length) % 2 === 0 ? 1 : 0);
  if (count <= 0) return undefined;
  const steps = found.slice(0, count).map(addVoter);
  return { steps, reason: `${wanted} voters for ${candidates(members).length} members` };
};

const reduction: Rule = (situation, { maxVoters }) => {
  const { members, voters } = situation;
  // While a voter departs, `departure` decides which voters remain.
  if (stayingVoters(situation).length < voters.length) return undefined;
  const wanted = remainingVoterCount(members, maxVoters);
  const steps = surplus(situation, voters, wanted).map(addLearner);
  if (steps.length === 0) return undefined;
  return { steps, reason: `${wanted} voters for ${candidates(members).length} members` };
};

/** Moves a vote to a zone with at least two voters fewer. Otherwise the order of joining could give one zone the majority. */
const balance: Rule = (situation) => {
  const { members, voters, live } = situation;
  if (stayingVoters(situation).length < voters.length || !voters.every((nodeId) => live.has(nodeId)))
    return undefined;
  const [promoted] = spread(situation, voters, 1);
  const [demoted] = surplus(situation, voters, voters.length - 1);
  if (promoted === undefined || demoted === undefined) return undefined;
  const zoneOf = (id: string): string => members.find(({ nodeId }) => nodeId === id)!.zone;
  const load = (id: string): number => voters.filter((voter) => zoneOf(voter) === zoneOf(id)).length;
  if (zoneOf(promoted) === "" || zoneOf(demoted) === "" || load(demoted) < load(promoted) + 2)
    return undefined;
  return {
    steps: [addVoter(promoted), addLearner(demoted)],
    reason: `zone ${zoneOf(promoted)} has too few voters`,
  };
};

/**
 * The number of voters that remain when members depart. When two stay and a third has not been removed, it may return with another disk. Both
 * vote until then, so that every committed entry is on two disks.
 */
function remainingVoterCount(members: readonly Member[], maxVoters: number): number {
  const staying = candidates(members).length;
  return staying === 2 && members.length > 2 ? Math.min(2, maxVoters) : voterCount(staying, maxVoters);
}

/** The voters above the wanted number: first those that do not answer, then those of the zones with most voters; never the leader. */
function surplus(
  { members, live, leaderId }: VoterSituation,
  voters: readonly string[],
  wanted: number,
): string[] {
  const zones = new Map(members.map(({ nodeId, zone }) => [nodeId, zone]));
  const demoted: string[] = [];
  const load = (nodeId: string): number =>
    voters.filter((other) => !demoted.includes(other) && zones.get(other) === zones.get(nodeId)).length;
  const followers = voters.filter((nodeId) => nodeId !== leaderId);
  while (voters.length - demoted.length > wanted && followers.length > 0) {
    followers.sort(
      (a, b) => Number(live.has(a)) - Number(live.has(b)) || load(b) - load(a) || (a < b ? 1 : -1),
    );
    demoted.push(followers.shift()!);
  }
  return demoted;
}

/** The voters that are neither leaving nor have left. */
function stayingVoters({ members, voters }: VoterSituation): string[] {
  const staying = new Set(candidates(members).map(({ nodeId }) => nodeId));
  return voters.filter((nodeId) => staying.has(nodeId));
}

/** Whether a broker must keep applying the log: it is a member that has not left, or it still has data to hand over. */
function needsLog({ members, uncleared }: VoterSituation, id: string): boolean {
  return members.some(({ nodeId, state }) => nodeId === id && (state !== "left" || uncleared?.has(id)));
}

/** Members that are not leaving. */
function candidates(members: readonly Member[]): Member[] {
  return members.filter(({ state }) => state !== "left" && state !== "leaving");
}

/** Learners that can become voters, at most `count`, those of the zones with the fewest voters first. */
function spread(
  { members, learners, live, caughtUp }: VoterSituation,
  voters: readonly string[],
  count: number,
): string[] {
  const zones = new Map(members.map(({ nodeId, zone }) => [nodeId, zone]));
  const perZone = new Map<string, number>();
  const add = (nodeId: string): void => {
    const zone = zones.get(nodeId) ?? "";
    perZone.set(zone, (perZone.get(zone) ?? 0) + 1);
  };
  for (const nodeId of voters) add(nodeId);
  const able = candidates(members)
    .filter(
      ({ nodeId, state }) =>
        state !== "down" && learners.includes(nodeId) && live.has(nodeId) && caughtUp.has(nodeId),
    )
    .map(({ nodeId }) => nodeId);
  const chosen: string[] = [];
  while (chosen.length < count && able.length > 0) {
    const load = (nodeId: string): number => perZone.get(zones.get(nodeId)!) ?? 0;
    able.sort((a, b) => load(a) - load(b) || (a < b ? -1 : 1));
    const next = able.shift()!;
    add(next);
    chosen.push(next);
  }
  return chosen;
}

/** Whether majorities before and after the steps answer now. */
function isSafe({ voters, votersOutgoing = [], live }: VoterSituation, steps: readonly VoterStep[]): boolean {
  const after = new Set(voters);
  for (const { kind, nodeId } of steps) {
    if (kind === "addVoter") after.add(nodeId);
    else after.delete(nodeId);
  }
  const halves = votersOutgoing.length === 0 ? [voters] : [voters, votersOutgoing];
  return [...halves, [...after]].every((half) => hasMajority(half, live));
}

function hasMajority(voters: readonly string[], live: ReadonlySet<string>): boolean {
  return voters.filter((nodeId) => live.has(nodeId)).length > voters.length / 2;
}

function addVoter(nodeId: string): VoterStep {
  return { kind: "addVoter", nodeId };
}

function addLearner(nodeId: string): VoterStep {
  return { kind: "addLearner", nodeId };
}

function remove(nodeId: string): VoterStep {
  return { kind: "remove", nodeId };
}
