import { execFile } from "node:child_process";
import { copyFile, cp, mkdir, mkdtemp, readFile, realpath, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { root } from "../setup.mjs";

/** A clone that contains only the set-up script, and the only folder on its PATH. */
let clone: string;
let bin: string;

beforeEach(async () => {
  clone = await mkdtemp(path.join(tmpdir(), "mon-setup-"));
  onTestFinished(() => rm(clone, { recursive: true }));
  bin = path.join(clone, "bin");
  await mkdir(bin);
  await mkdir(path.join(clone, "tools"));
  await copyFile(path.join(root, "tools", "setup.mjs"), path.join(clone, "tools", "setup.mjs"));
});

/** Creates a fake command that logs its arguments. */
async function addCommand(name: string, script: string): Promise<void> {
  const lines = ["#!/bin/sh", `echo "${name} $*" >> "${clone}/calls"`, script, ""];
  await writeFile(path.join(bin, name), lines.join("\n"), { mode: 0o755 });
}

/** Creates a fake apt-get, and a fake sudo for users other than root. */
async function addApt(script: string): Promise<void> {
  await symlink("/usr/bin/env", path.join(bin, "env"));
  await addCommand("sudo", `shift; [ "$1" = true ] || exec "$@"`);
  await addCommand("apt-get", script);
}

async function calls(): Promise<string[]> {
  return (await readFile(path.join(clone, "calls"), "utf8")).trim().split("\n");
}

/** @returns the lines that it printed */
async function setUp(env: NodeJS.ProcessEnv = {}, call = "ensureValkey()"): Promise<string[]> {
  const script = `import * as setup from "${clone}/tools/setup.mjs"; await setup.${call};`;
  const args = ["--input-type=module", "--eval", script];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: { PATH: bin, ...env } });
  return stdout.split("\n").filter((line) => line !== "");
}

test("npm test names a program that it cannot install, before it installs or checks anything else", async () => {
  for (const part of [
    "checks/runner",
    "build/workspaces.mjs",
    "harness/children.mjs",
    "harness/test-scale.mjs",
    "package.json",
  ])
    await cp(path.join(root, "tools", part), path.join(clone, "tools", part), { recursive: true });
  await writeFile(path.join(clone, "package.json"), JSON.stringify({ workspaces: ["tools"] }));
  const args = [path.join(clone, "tools/checks/runner/test.mjs"), "unit"];
  await expect(promisify(execFile)(process.execPath, args, { env: { PATH: bin } })).rejects.toMatchObject({
    code: 1,
    stdout: "",
    stderr: expect.stringMatching(/^install redis first, for example: .* install redis\S*\n$/),
  });
});

test("where nothing can install Valkey, one line says what to install, and CI fails", async () => {
  expect(await setUp()).toEqual([expect.stringMatching(/skipped: install valkey-server, or micromamba/)]);
  await expect(setUp({ CI: "true" })).rejects.toThrow("Valkey is missing: install valkey-server");
});

test("where apt has none it comes from conda-forge, once for all who set up at the same time", async () => {
  const folder = path.join(clone, ".mon", "valkey");
  await addApt("exit 100");
  await addCommand("micromamba", `/bin/mkdir -p "${folder}/bin" && : > "${folder}/bin/valkey-server"`);
  await Promise.all([setUp(), setUp()]);
  expect(await setUp()).toEqual([]);
  const installations = (await calls()).filter((call) => call.startsWith("micromamba"));
  expect(installations).toEqual([
    `micromamba create --yes --prefix ${folder} --override-channels --channel conda-forge valkey-server`,
  ]);
});

test("where apt has it, apt installs it", async () => {
  await addApt(`case "$*" in *--simulate*) ;; *) : > "${bin}/valkey-server" ;; esac`);
  await addCommand("micromamba", "exit 1");
  await setUp();
  expect((await calls()).at(-1)).toMatch(/^apt-get .*install .* valkey-server$/);
  expect(await setUp()).toEqual([]);
});

test("promtool is unpacked from apt's package, and no Prometheus server is installed", async () => {
  const folder = path.join(clone, ".mon", "promtool");
  await addApt("exit 0");
  await addCommand(
    "sh",
    `/bin/mkdir "${folder}/bin" && : > "${folder}/bin/promtool" && : > "${folder}/bin/prometheus"`,
  );
  await setUp({}, 'ensureProgram("promtool")');
  expect((await calls()).filter((call) => /^apt-get .* (install|download)/.test(call))).toEqual([
    expect.stringMatching(/ --download-only .* prometheus$/),
  ]);
  expect(await setUp({}, 'ensureProgram("promtool")')).toEqual([]);
});

test("without apt, the system's Prometheus is linked to where tests look for it", async () => {
  await addCommand("promtool", "exit 0");
  await expect(setUp({}, 'ensureProgram("promtool")')).rejects.toThrow("promtool is missing");
  await addCommand("prometheus", "exit 0");
  await setUp({}, 'ensureProgram("promtool")');
  for (const name of ["promtool", "prometheus"])
    expect(await realpath(path.join(clone, ".mon/promtool/bin", name))).toBe(
      await realpath(path.join(bin, name)),
    );
});

test("where nothing can install promtool, one line says what to install, in CI and elsewhere", async () => {
  await addCommand("micromamba", "exit 1");
  await expect(setUp({}, 'ensureProgram("promtool")')).rejects.toThrow(
    "promtool is missing: install it, or micromamba",
  );
});

test("a program that apt lacks is installed from conda-forge alone, and again if one of its files is missing", async () => {
  const folder = path.join(clone, ".mon", "kube-apiserver");
  await addApt("exit 0");
  await addCommand(
    "micromamba",
    `/bin/mkdir -p "${folder}/bin"; cd "${folder}/bin"; : > kube-apiserver > kube-controller-manager > etcd`,
  );
  const install = (): Promise<string[]> => setUp({}, 'ensureTestPrograms(["kube-apiserver"])');
  await install();
  expect(await install()).toEqual([]);
  await rm(path.join(folder, "bin/etcd"));
  await install();
  const call = `micromamba create --yes --prefix ${folder} --override-channels --channel conda-forge kubernetes-server etcd`;
  expect(await calls()).toEqual([call, call]);
});
