import { spawn } from "node:child_process";
import { resolve } from "node:path";
import { text } from "node:stream/consumers";

const program = resolve(import.meta.dirname, "../../../../tools/harness/promtool.mjs");

/** Runs promtool on the input, and returns its warnings, one per line. */
export async function promtoolWarnings(args: readonly string[], input: string): Promise<string[]> {
  const child = spawn(process.execPath, [program, ...args], { stdio: ["pipe", "ignore", "pipe"] });
  child.stdin.end(input);
  return (await text(child.stderr)).split("\n").filter((line) => line !== "");
}
