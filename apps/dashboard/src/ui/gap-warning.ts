/** The texts for the warnings about gaps in recorded series. */
export interface GapTexts {
  readonly gap: (metric: string, from: string, to: string) => string;
  readonly earlierGaps: (metric: string, count: number) => string;
}

/** Returns a broker's warning about a gap in the user's language and time zone. Other warnings are returned unchanged. */
export function localGapWarning(warning: string, t: GapTexts, timeText: (atMs: number) => string): string {
  const gap = /^(.+) has a gap: its rule did not run from (\S+) to (\S+)$/.exec(warning);
  if (gap !== null) return t.gap(gap[1]!, timeText(Date.parse(gap[2]!)), timeText(Date.parse(gap[3]!)));
  const earlier = /^(.+) has earlier gaps too: (\d+)$/.exec(warning);
  return earlier === null ? warning : t.earlierGaps(earlier[1]!, Number(earlier[2]));
}
