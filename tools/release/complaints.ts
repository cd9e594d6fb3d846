import { execFile } from "node:child_process";
import { isDeepStrictEqual, promisify } from "node:util";

const run = promisify(execFile);

/** Runs a program, which must succeed and print exactly the expected lines. */
export function complaintsOf(
  program: string,
  args: readonly string[],
  cwd: string,
  expected: readonly string[],
): Promise<string[]> {
  return run(program, args, { cwd, env: { ...process.env, FORCE_COLOR: "0" }, timeout: 120_000 }).then(
    ({ stdout }) =>
      isDeepStrictEqual(stdout.split("\n").slice(0, -1), expected)
        ? []
        : ["expected:", ...expected, "got:", stdout],
    (error) => [error.stdout, error.message],
  );
}
