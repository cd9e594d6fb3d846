/** Each broker that shares a Redis describes a loss with the time range of its own writes. Saved records have this text. */
const redisGap = /^(redis at \S+ [^:;]+): samples from (\d{4}-\S+) to (\d{4}-\S+) may be missing$/;

/** Maps each reason to the one that stands for it: itself, or one that names the same Redis server and a range that contains its own. */
export function coveringReasons(reasons: Iterable<string>): Map<string, string> {
  const parsed = Array.from(new Set(reasons), (reason) => {
    const [, cause, from = "", to = ""] = redisGap.exec(reason) ?? [];
    return { reason, cause, from, to };
  });
  const gaps = parsed.filter(({ cause }) => cause !== undefined);
  return new Map(
    parsed.map((one) => {
      let widest = one;
      for (const gap of gaps)
        if (gap.cause === widest.cause && gap.from <= widest.from && gap.to >= widest.to) widest = gap;
      return [one.reason, widest.reason];
    }),
  );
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
