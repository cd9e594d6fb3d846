import { expect, it } from "vitest";
import { extractRelease, hasCommit, lastRelease } from "../../../tools/harness/release-sources.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { runScenario } from "./support/release-scenario.ts";

/** A value that differs between the last release and the current build. It is undefined where it is absent. */
interface Difference {
  readonly path: string;
  readonly released: unknown;
  readonly current: unknown;
}

/** A difference is permitted only if users gain by it. Empty this list when `lastRelease` changes. */
const permitted: readonly (Difference & { readonly corrects: string })[] = [];

/** The paths of values that differ between two runs or versions. Only their types are compared. */
const varying: readonly RegExp[] = [
  /\.(durationMs|createdAtMs|keepFromMs|monVersion|storeId|sha256)$/,
  // These texts are for people, and may be reworded.
  /\.(message|hint|example|result|summary)$/,
  // A backup also has the broker's own series, which grow with time. The restored samples are compared instead.
  /^(backup|restore)\.json\.(bytes|partitions|fragments|hosts|endMs)$/,
];

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}

/** Compares two JSON values. Objects may gain fields, but arrays and sets of labels may not grow. */
function differences(path: string, released: unknown, current: unknown): Difference[] {
  if (isObject(released) && isObject(current) && Array.isArray(released) === Array.isArray(current)) {
    const mayGrow = !Array.isArray(released) && !/\.(labels|metric)$/.test(path);
    const keys = Object.keys(mayGrow ? released : { ...released, ...current });
    return keys.flatMap((key) => differences(`${path}.${key}`, released[key], current[key]));
  }
  const isSame = varying.some((pattern) => pattern.test(path))
    ? typeof released === typeof current
    : released === current;
  return isSame ? [] : [{ path, released, current }];
}

it("exit codes, JSON fields and notifications are those of the last release", { timeout: 600_000 }, async ({
  skip,
}) => {
  skip(!hasCommit(lastRelease), "the clone lacks this commit: run git fetch --unshallow");
  await using old = await TempDirectory.create();
  await extractRelease(lastRelease, old.path);
  const startMs = (Math.floor(Date.now() / 3_600_000) - 2) * 3_600_000;
  const runs = [runScenario(startMs, old.path), runScenario(startMs)] as const;
  // If one run fails, the other must still stop its brokers.
  await Promise.allSettled(runs);
  const [released, current] = await Promise.all(runs);

  // A mistake in the scenario would make a step fail in the same way on both builds.
  const failed = Object.entries(released).filter(
    ([, result]) => isObject(result) && (Number(result.exitCode) > 0 || Number(result.status) >= 400),
  );
  expect(failed.map(([step]) => step)).toEqual([
    "expired remote write",
    "invalid query",
    "empty dry run",
    "incomplete import",
    "backup to an existing file",
  ]);

  const steps = Object.keys({ ...released, ...current }).sort();
  expect(steps.flatMap((step) => differences(step, released[step], current[step]))).toEqual(
    permitted.map(({ corrects: _, ...difference }) => difference),
  );
});
