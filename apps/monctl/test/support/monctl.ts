import { type ChildProcessByStdio, spawn } from "node:child_process";
import type { Readable, Writable } from "node:stream";
import { text } from "node:stream/consumers";
import { appCommand } from "../../../../tools/harness/app-command.ts";

const program = appCommand("monctl");

/** The exit code and output of a finished program. */
export interface Finished {
  code: number | null;
  stdout: string;
  stderr: string;
}

/**
 * Starts the real program.
 *
 * @param stdout - a file to redirect the output to, in which case the child has no `stdout` stream
 */
export function spawnMonctl(
  args: readonly string[],
  env: Record<string, string> = {},
  stdout: "pipe" | number = "pipe",
): ChildProcessByStdio<Writable, Readable, Readable> {
  // With a file the child has no `stdout`. The type hides that, for the convenience of tests that read the stream.
  const options = {
    stdio: ["pipe", stdout, "pipe"] as ["pipe", "pipe", "pipe"],
    env: { ...program.env, ...env },
  };
  return spawn(process.execPath, [...program.args, ...args], options);
}

/** Runs the real program to its end. */
export async function monctl(
  args: readonly string[],
  options: { env?: Record<string, string>; stdin?: string } = {},
): Promise<Finished> {
  const child = spawnMonctl(args, options.env);
  child.stdin.end(options.stdin ?? "");
  const exited = new Promise<number | null>((resolve) => child.once("close", resolve));
  const [stdout, stderr, code] = await Promise.all([text(child.stdout), text(child.stderr), exited]);
  return { code, stdout, stderr };
}
