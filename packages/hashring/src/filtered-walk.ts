import type { Member } from "./member.ts";
import type { Points } from "./points.ts";

/**
 * Picks up to `n` members clockwise from a point, as `PreferenceWalk` would on a ring of only the accepted members. It keeps no state
 * between calls, because `accepts` may use the ring again. Each member is tested at most once, and only as many as are needed.
 *
 * @param placed - the number of members that have points
 */
export function pickAccepted(
  { owners, length }: Points,
  members: readonly Member[],
  placed: number,
  start: number,
  n: number,
  accepts: (id: string) => boolean,
): string[] {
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
  for (let i = start; picked.length < n && seen.size < placed; i = i + 1 === length ? 0 : i + 1) {
    if (seen.has(owners[i]!)) continue;
    seen.add(owners[i]!);
    const member = members[owners[i]!]!;
    if (isAccepted(accepts, member.id) && !tryPick(member, 1)) waiting.push(member);
  }
  for (let zoneLimit = 2; picked.length < n && waiting.length > 0; zoneLimit++)
    waiting = waiting.filter((member) => !tryPick(member, zoneLimit));
  return picked;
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
