import { signedCrc32 } from "./crc32.ts";
import type { Member } from "./member.ts";
import { fmix32 } from "./murmur3.ts";
import type { Points } from "./points.ts";

/**
 * Picks up to `n` members clockwise from a position, as `PreferenceWalk` would on a ring of only the accepted members. It keeps no state
 * between calls, because `accepts` may use the ring again. Each member is tested at most once, and only as many as are needed.
 *
 * With ketama, a light member may have no point. Such members are picked only if no other is accepted, in an order that depends on the
 * position.
 *
 * @param placed - the members that have points
 */
export function pickAccepted(
  points: Points,
  members: readonly Member[],
  placed: readonly Member[],
  position: number,
  n: number,
  accepts: (id: string) => boolean,
): string[] {
  const { owners, length } = points;
  const picked: string[] = [];
  const picksOfZone = new Map<string | undefined, number>();
  const tryPick = ({ id, zone }: Member, zoneLimit: number): boolean => {
    const picks = picksOfZone.get(zone) ?? 0;
    if (picked.length === n || (zone !== undefined && picks >= zoneLimit)) return false;
    picksOfZone.set(zone, picks + 1);
    picked.push(id);
    return true;
  };
  const seen = new Set<number>();
  let waiting: Member[] = [];
  for (
    let i = points.at(position);
    picked.length < n && seen.size < placed.length;
    i = i + 1 === length ? 0 : i + 1
  ) {
    if (seen.has(owners[i]!)) continue;
    seen.add(owners[i]!);
    const member = members[owners[i]!]!;
    if (isAccepted(accepts, member.id) && !tryPick(member, 1)) waiting.push(member);
  }
  if (picked.length === 0) {
    const rank = ({ id }: Member): number => fmix32(signedCrc32(id) ^ position);
    for (const member of membersWithoutPoints(members, placed).sort((a, b) => rank(a) - rank(b)))
      if (picked.length < n && isAccepted(accepts, member.id) && !tryPick(member, 1)) waiting.push(member);
  }
  for (let zoneLimit = 2; picked.length < n && waiting.length > 0; zoneLimit++)
    waiting = waiting.filter((member) => !tryPick(member, zoneLimit));
  return picked;
}

/** Returns the members that have a positive weight and still no point, which happens only with ketama. */
export function membersWithoutPoints(members: readonly Member[], placed: readonly Member[]): Member[] {
  const withPoints = new Set(placed);
  return members.filter((member) => member.weight > 0 && !withPoints.has(member));
}

/** Calls a predicate of the user. @throws {TypeError} if it is asynchronous, because its promise would count as true */
export function isAccepted(accepts: (id: string) => boolean, id: string): boolean {
  const result: unknown = accepts(id);
  if (typeof result === "object" && result !== null && "then" in result)
    throw new TypeError(
      "the predicate returned a promise: make it synchronous, for example with a Set of healthy members",
    );
  return Boolean(result);
}
