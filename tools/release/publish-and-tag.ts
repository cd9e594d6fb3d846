import { execFileSync } from "node:child_process";

/**
 * Publishes, and tags the current commit only if that succeeds. A tag marks a version as released, so an earlier tag would make the
 * retry of a failed release skip that version. Existing tags stay where they are.
 *
 * @param publish - resolves with whether the registry has every package
 * @returns the result of `publish`
 */
export async function publishAndTag(
  repository: string,
  tags: readonly string[],
  publish: () => Promise<boolean>,
): Promise<boolean> {
  const git = (...args: string[]): string => execFileSync("git", args, { cwd: repository, encoding: "utf8" });
  if (!(await publish())) return false;
  const existing = new Set(git("tag", "--list").split("\n"));
  for (const tag of tags) if (!existing.has(tag)) git("tag", "--annotate", tag, "--message", tag);
  return true;
}
