/**
 * Returns whether a response is partial, and why.
 *
 * @param ofStore - the reasons why the data that was read may be incomplete
 */
export function completeness(
  { clockProblem }: { readonly clockProblem: () => string | undefined },
  ofStore: Iterable<string>,
): { partial: boolean; missing: string[] } {
  const missing = new Set(ofStore);
  const problem = clockProblem();
  if (problem !== undefined) missing.add(problem);
  return { partial: missing.size > 0, missing: [...missing] };
}
