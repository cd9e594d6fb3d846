import { execFile } from "node:child_process";
import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const tools = path.join(import.meta.dirname, "..");

let folder: string;
let command: string;
beforeAll(async () => {
  folder = await mkdtemp(path.join(tmpdir(), "mon-node-version-"));
  await mkdir(path.join(folder, "bin"));
  await mkdir(path.join(folder, "programs/dist"), { recursive: true });
  command = path.join(folder, "bin/mon-broker.cjs");
  await copyFile(path.join(tools, "build/launch.cjs"), command);
  await writeFile(path.join(folder, "programs/dist/mon-broker.js"), `console.log("started");`);
});
afterAll(() => rm(folder, { recursive: true }));

/** Runs Node with a fake `process.versions.node`. */
async function runAs(version: string, ...args: readonly string[]): Promise<unknown> {
  const disguise = path.join(folder, `${version}.cjs`);
  await writeFile(disguise, `Object.defineProperty(process, "versions", { value: { node: "${version}" } });`);
  const run = promisify(execFile)(process.execPath, ["--no-warnings", "--require", disguise, ...args]);
  return run.catch((error: unknown) => error);
}

describe("an installed command", () => {
  it.each(["22.15.0", "24.0.1"])("starts on Node %s", async (version) => {
    expect(await runAs(version, command)).toMatchObject({ stdout: "started\n", stderr: "" });
  });

  it.each(["22.14.0", "20.20.2", "8.17.0"])("says on Node %s which one it needs", async (version) => {
    const stderr = `install Node 22.15 or newer (https://nodejs.org): this is ${version}\n`;
    expect(await runAs(version, command)).toMatchObject({
      code: 1,
      stdout: "",
      stderr,
    });
  });
});

it("the first commands of a clone say on a Node older than 20 which one they need", async () => {
  const args = [path.join(tools, "dev/require-node.cjs")];
  expect(await runAs("20.0.0", ...args)).toEqual({ stdout: "", stderr: "" });
  const stderr = "install Node 20 or newer (https://nodejs.org): this is 18.20.8\n";
  expect(await runAs("18.20.8", ...args)).toMatchObject({ code: 1, stdout: "", stderr });
});

it("every npm script that needs a POSIX shell tells Windows users to use WSL", async () => {
  const { scripts } = JSON.parse(await readFile(path.join(tools, "../package.json"), "utf8"));
  const unguarded = Object.values<string>(scripts).filter(
    (script) => script.includes("exec ") && !script.startsWith("node tools/dev/require-node.cjs && "),
  );
  expect(unguarded).toEqual([]);
  const guard = JSON.stringify(path.join(tools, "dev/require-node.cjs"));
  const onWindows = `Object.defineProperty(process, "platform", { value: "win32" }); require(${guard});`;
  expect(await runAs("24.0.0", "--eval", onWindows)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^run this in WSL .*\n$/),
  });
});
