import compare from "semver/functions/compare.js";
import valid from "semver/functions/valid.js";

/** Whether a text is a version by https://semver.org/spec/v2.0.0.html, without the `v` or the spaces that npm tolerates. */
export function isVersion(text: string): boolean {
  return /^\d\S*$/.test(text) && valid(text) !== null;
}

/**
 * Compares two versions by their precedence.
 *
 * @returns a negative number if `a` is older, a positive one if it is newer, and otherwise 0
 * @throws {RangeError} for an invalid version
 */
export function compareVersions(a: string, b: string): number {
  const invalid = [a, b].find((text) => !isVersion(text));
  if (invalid !== undefined)
    throw new RangeError(`expected a version such as 1.2.3, got ${JSON.stringify(invalid)}`);
  return compare(a, b);
}
