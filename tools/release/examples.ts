/** Runs the programs in `examples/` against the packed libraries, as a user who copied them would. */
import { execFile } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { promisify } from "node:util";
import { startDeployment } from "../harness/redis/deployment.ts";
import { ensureSystemPackages, root } from "../setup.mjs";

const demoTimeoutMs = 120_000;

/**
 * Type-checks the examples, runs each demo, and compares what it prints with the `text` block of its README.
 *
 * @param project - a folder with the tarballs installed, and a tsconfig.json
 * @param count - records one check, which has passed when there are no complaints
 */
export async function checkExamples(
  project: string,
  count: (title: string, complaints: readonly string[]) => void,
): Promise<void> {
  const examples = path.join(project, "examples");
  const isSource = (file: string): boolean => !["node_modules", "data"].includes(path.basename(file));
  fs.cpSync(path.join(root, "examples"), examples, { recursive: true, filter: isSource });
  const compilerOptions = { allowImportingTsExtensions: true, skipLibCheck: true };
  const tsconfig = { extends: "../tsconfig.json", compilerOptions, files: [], include: ["**/*.ts"] };
  fs.writeFileSync(path.join(examples, "tsconfig.json"), JSON.stringify(tsconfig));
  const tsc = path.join(root, "node_modules", ".bin", "tsc");
  count(
    "type-check the examples",
    await complaintsOf(tsc, ["-p", ".", "--singleThreaded"], { cwd: examples }, ""),
  );

  await ensureSystemPackages(["redis"]);
  const redis = await startDeployment("standalone");
  try {
    const env = { ...process.env, REDIS_URL: `redis://${redis.addresses[0]}` };
    for (const entry of fs.readdirSync(examples, { withFileTypes: true })) {
      if (!entry.isDirectory()) continue;
      const cwd = path.join(examples, entry.name);
      const readme = fs.readFileSync(path.join(cwd, "README.md"), "utf8");
      const expected = /^```text\n(.*?)^```$/ms.exec(readme)?.[1] ?? "(a text block in the README)";
      count(
        `run examples/${entry.name}`,
        await complaintsOf(process.execPath, ["demo.ts"], { cwd, env }, expected),
      );
    }
  } finally {
    await redis.stop();
  }
}

async function complaintsOf(
  command: string,
  args: readonly string[],
  options: { readonly cwd: string; readonly env?: NodeJS.ProcessEnv },
  expected: string,
): Promise<string[]> {
  try {
    const { stdout } = await promisify(execFile)(command, args, { ...options, timeout: demoTimeoutMs });
    return stdout === expected ? [] : [`expected:\n${expected}`, `got:\n${stdout}`];
  } catch (error) {
    // The compiler writes its findings to standard output.
    const { message, stdout = "" } = error as { message: string; stdout?: string };
    return [message, stdout];
  }
}
