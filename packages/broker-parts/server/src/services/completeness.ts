/** The warnings and completeness of an answer. @param ofStore - what may be missing in the data that was read */
export function completeness(
  { clockProblem }: { readonly clockProblem: () => string | undefined },
  ofStore: Iterable<string>,
): { partial: boolean; missing: string[] } {
  const missing = new Set(ofStore);
  const problem = clockProblem();
  if (problem !== undefined) missing.add(problem);
  return { partial: missing.size > 0, missing: [...missing] };
}
