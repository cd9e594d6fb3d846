/**
 * A target is plain if its `instance` in PromQL is its host's id, because it has no such label or the label has that value. Series of
 * plain targets of one form never have the same labels, so a reader that looks for such series need not know each host of a large fleet.
 */
import { isHostId } from "../sample/host-id.ts";
import type { SeriesTarget } from "../store.ts";
import { instanceLabelOf } from "./series-subset.ts";

/** The host id of a target that stands for all plain targets of its form. */
const anyHost = "*";
const joinedForms: readonly SeriesTarget[] = [
  { hostId: anyHost, labels: [] },
  { hostId: anyHost, labels: [{ name: "instance", value: anyHost }] },
];

/** Up to this many targets are listed one by one, which tells a reader more. */
export const separateTargetsMax = 10_000;

/** Replaces the plain targets by one for each form. @param onKept - called for each other target */
export function joinPlainTargets(targets: Iterable<SeriesTarget>, onKept?: () => void): SeriesTarget[] {
  const joined = new Set<SeriesTarget>();
  const others: SeriesTarget[] = [];
  for (const target of targets) {
    const label = instanceLabelOf(target);
    if (label === undefined || label === target.hostId) joined.add(joinedForms[label === undefined ? 0 : 1]!);
    else {
      onKept?.();
      others.push(target);
    }
  }
  return [...joined, ...others];
}

export function hasJoinedTargets(targets: readonly SeriesTarget[]): boolean {
  return targets.some(({ hostId }) => hostId === anyHost);
}

/**
 * Replaces joined targets by those of them that may share their `instance` with another target.
 *
 * @returns undefined if the plain targets have both forms, because any host may then have both
 */
export function withoutJoinedTargets(targets: readonly SeriesTarget[]): readonly SeriesTarget[] | undefined {
  if (!hasJoinedTargets(targets)) return targets;
  const [, ...others] = joinPlainTargets(targets);
  if (others[0]?.hostId === anyHost) return undefined;
  const namedIds = new Set(others.map((target) => instanceLabelOf(target)!).filter(isHostId));
  return [...others, ...Array.from(namedIds, (hostId) => ({ hostId, labels: [] }))];
}
