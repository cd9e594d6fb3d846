import { spawnSync } from "node:child_process";

/** Runs a program with the output of this process. @throws {Error} if it fails */
export function run(command: readonly string[], failure = `${command.join(" ")} failed`): void {
  const { status, error } = spawnSync(command[0]!, command.slice(1), { stdio: "inherit" });
  if (status !== 0) throw error ?? new Error(failure);
}
