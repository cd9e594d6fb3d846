import { execFile } from "node:child_process";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";

const run = promisify(execFile);
const root = fileURLToPath(new URL("..", import.meta.url));

/** Lets a worker thread merge a segment that does not exist, and prints what it reports. */
const program = `
const folder = process.env.BUILT;
const { ChunkMaker } = await import(folder + "/internal.js");
const maker = new ChunkMaker();
const inputs = [{ info: { name: "1_0.seg", bytes: 100, trailerBytes: 10 }, hidden: {} }];
const { damaged } = await maker.rewrite({ kind: "merge", output: { blobs: { folder } }, inputs });
await maker.close();
console.log(damaged[0].reason);
`;

it("runs a job in a worker thread when it is built", async () => {
  await mkdir(join(root, ".reports"), { recursive: true });
  // Within the package, so that what it imports resolves.
  const built = await mkdtemp(join(root, ".reports", "built-"));
  onTestFinished(() => rm(built, { recursive: true }));
  const tsup = join(root, "../../../node_modules/.bin/tsup");
  await run(tsup, ["--no-dts", "--silent", "--out-dir", built], { cwd: root });
  const flags = ["--conditions=@mon/source", "--no-warnings", "--input-type=module", "--eval", program];
  const { stdout } = await run(process.execPath, flags, { cwd: root, env: { ...process.env, BUILT: built } });
  expect(stdout).toContain("1_0.seg: the file is missing");
});
