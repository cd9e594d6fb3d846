import { execFileSync } from "node:child_process";
import { root } from "../setup.mjs";

/** Returns the checked-out commit, followed by `+` if the given sources have uncommitted changes. */
export function currentCommit(sources: readonly string[]): string {
  const git = (...args: string[]): string =>
    execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim();
  const changed = git("status", "--porcelain", "--", ...sources);
  return `${git("rev-parse", "--short=12", "HEAD")}${changed === "" ? "" : "+"}`;
}
