import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";

/** Finds a program in the repository's own folder or on PATH; undefined if it is not installed. */
function findProgram(folder: string, name: string): string | undefined {
  const own = path.join(import.meta.dirname, "../../../../.mon", folder, "bin");
  return [own, ...(process.env.PATH ?? "").split(path.delimiter)]
    .map((directory) => path.join(directory, name))
    .find((file) => existsSync(file));
}

export const promtool: string | undefined = findProgram("promtool", "promtool");
export const amtool: string | undefined = findProgram("alertmanager", "amtool");

/** The results of running promtool on several files. */
export interface Verdicts {
  /** Whether each file passed. */
  readonly passes: readonly boolean[];
  /** promtool's complete output, for failure messages. */
  readonly output: string;
}

/**
 * Runs a promtool command on the given file contents.
 *
 * @param command - such as `check rules`
 * @param others - additional files that `files` refer to, by name
 */
export async function runPromtool(
  command: readonly string[],
  files: readonly string[],
  others: Readonly<Record<string, string>> = {},
): Promise<Verdicts> {
  const folder = await mkdtemp(path.join(os.tmpdir(), "mon-promtool-"));
  try {
    const names = files.map((_, i) => path.join(folder, `file-${i}.yml`));
    await Promise.all(names.map((name, i) => writeFile(name, files[i]!)));
    await Promise.all(Object.entries(others).map(([name, text]) => writeFile(path.join(folder, name), text)));
    const output = await new Promise<{ stdout: string; stderr: string }>((resolve) => {
      // The exit status is ignored, because promtool exits with an error if any file is invalid.
      const maxBuffer = 2 ** 26;
      execFile(promtool!, [...command, ...names], { maxBuffer }, (_, stdout, stderr) =>
        resolve({ stdout, stderr }),
      );
    });
    const [, ...ofFiles] = output.stdout.split(/^(?:Checking|Unit Testing:) .*$/m);
    return { passes: ofFiles.map((text) => text.includes("SUCCESS")), output: output.stdout + output.stderr };
  } finally {
    await rm(folder, { recursive: true });
  }
}
