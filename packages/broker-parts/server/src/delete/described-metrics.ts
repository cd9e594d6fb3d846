import { descriptionOf } from "../export/format.ts";
import type { DeleteDeps } from "./delete-deps.ts";

type DescribedMetricsDeps = Pick<DeleteDeps, "source" | "descriptions" | "draining">;

/** Runs a delete, and then removes the descriptions of the metric families whose last series it has removed. */
export async function withDescriptions<Result>(
  deps: DescribedMetricsDeps,
  deleteSamples: () => Promise<Result>,
): Promise<Result> {
  const before = await storedFamilies(deps);
  const result = await deleteSamples();
  const after = before && (await storedFamilies(deps));
  if (after !== undefined) deps.descriptions.forget([...before!].filter((name) => !after.has(name)));
  return result;
}

/** Returns the described families that have series, or undefined if that is not known for certain. */
async function storedFamilies({
  source,
  descriptions,
  draining: signal,
}: DescribedMetricsDeps): Promise<Set<string> | undefined> {
  const described = await descriptions.read(signal);
  if (described.size === 0) return undefined;
  const view = source.view();
  // A delete must also work when queries are refused, since it may be the remedy.
  const stored = await view.metrics({ isApproximate: true, signal }).catch(() => undefined);
  if (stored === undefined || view.missing.size > 0) return undefined;
  return new Set(stored.flatMap(({ name }) => descriptionOf(described, name)?.name ?? []));
}
