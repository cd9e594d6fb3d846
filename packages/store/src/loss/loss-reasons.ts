/** Each broker that shares a Redis describes a loss by its own writes, and once for each kind of key. Saved records have these texts. */
const redisLoss =
  /^(redis (?:at \S+|has lost) [^:;]+)(?:[:;] samples (?:from (\d{4}-\S+)|of any time) to (\d{4}-\S+) may be missing)?$/;

/** The reasons that describe one event. Times are in ISO format. `from` is empty if it is unlimited, and `to` if it is not given. */
interface Incident {
  readonly cause: string;
  readonly from: string;
  readonly to: string;
  readonly reasons: readonly string[];
}

/**
 * Maps each reason to the one that stands for it. The losses of a Redis whose time ranges overlap get one reason with their whole range,
 * unless they name different servers.
 */
export function coveringReasons(reasons: Iterable<string>): Map<string, string> {
  const covering = new Map(Array.from(reasons, (reason) => [reason, reason]));
  const parsed = [...covering.keys()].sort().flatMap((reason): Incident[] => {
    const [, cause, from = "", to = ""] = redisLoss.exec(reason) ?? [];
    return cause === undefined ? [] : [{ cause, from, to, reasons: [reason] }];
  });
  let incidents: Incident[] = [];
  // The sort has put those that name a server first, so the others join them.
  for (const next of parsed) {
    const near = incidents.filter((known) => coincide(known, next));
    const cause = next.cause.startsWith("redis at") ? next.cause : (near[0] ?? next).cause;
    const same = near.filter((known) => known.cause === cause);
    incidents = [...incidents.filter((known) => !same.includes(known)), [...same, next].reduce(joined)];
  }
  for (const { cause, from, to, reasons: own } of incidents.filter((one) => one.reasons.length > 1)) {
    const range = `: samples ${from === "" ? "of any time" : `from ${from}`} to ${to} may be missing`;
    for (const reason of own) covering.set(reason, to === "" ? cause : cause + range);
  }
  return covering;
}

/** A server that was emptied has no range. It explains the losses of all earlier times. */
function coincide(known: Incident, next: Incident): boolean {
  return known.to === "" ? next.from === "" : known.from <= next.to && next.from <= known.to;
}

function joined(a: Incident, b: Incident): Incident {
  return {
    cause: a.cause,
    from: [a.from, b.from].sort()[0]!,
    to: a.to === "" || a.to > b.to ? a.to : b.to,
    reasons: [...a.reasons, ...b.reasons],
  };
}

/** Leaves out the reasons that repeat another, or that another stands for. */
export function distinctReasons(reasons: Iterable<string>): Set<string> {
  return new Set(coveringReasons(reasons).values());
}

const unmoved = "are still being moved to the new layout in Redis";

/** Says that some data is missing only until a migration has moved it. @param what - in the plural */
export function unmovedReason(what: string): string {
  return `${what} ${unmoved}`;
}

/** Whether a text has an {@link unmovedReason}. */
export function isUnmovedReason(text: string): boolean {
  return text.includes(unmoved);
}
