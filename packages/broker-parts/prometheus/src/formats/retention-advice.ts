const dayMs = 86_400_000;
/** The largest value of `store.retentionMs`. */
const retentionDaysMax = 3_650;

/**
 * Returns advice on the retention that would keep a sample of this age, with a day to spare for the import itself.
 *
 * @param hasRules - whether there are retention rules, which take precedence over `store.retentionMs`
 */
export function retentionAdvice(oldestMs: number, nowMs: number, hasRules = false): string {
  const days = Math.ceil((nowMs - oldestMs) / dayMs) + 1;
  if (days > retentionDaysMax)
    return `no retention reaches back so far: the longest is store.retentionMs=${retentionDaysMax}d`;
  if (hasRules) return `to keep them, give their series a retention of ${days}d in store.retentionRules`;
  return `to keep them, run: monctl config set store.retentionMs=${days}d`;
}
