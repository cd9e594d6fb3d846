#!/usr/bin/env node
import packageJson from "../package.json" with { type: "json" };
import { run } from "./run.ts";

const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  process.once(signal, () => {
    stop.abort();
    process.stdin.destroy();
  });
}
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  // EPIPE means that the reader closed the pipe early, as `head` does.
  if (error.code === "EPIPE") process.exit(0);
  process.stderr.write(`monctl: could not write the output: ${error.message}\n`);
  process.exit(1);
});
// Ignore errors on stderr, so that a backup continues if the reader of its progress exits.
process.stderr.on("error", () => {});

process.exitCode = await run({
  version: packageJson.version,
  args: process.argv.slice(2),
  env: process.env,
  stdin: process.stdin,
  stdout: process.stdout,
  stderr: process.stderr,
  stop: stop.signal,
  now: Date.now,
});
// A terminal from which an answer was read would keep the process running.
if (process.stdin.isTTY) process.stdin.destroy();
