import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { assembleStandalone, packStandalone } from "../build/standalone.ts";
import type { Tarball } from "../build/tarballs.ts";
import { waiting } from "../harness/waiting.ts";
import { root } from "../setup.mjs";

const run = promisify(execFile);
const hasSystemd = spawnSync("systemd-analyze", ["--version"]).status === 0;

/** A simulated user's home directory, into which `npm install --global` installs the commands. */
let home: string;
let env: NodeJS.ProcessEnv;
let tarball: Tarball;

beforeAll(async () => {
  home = await mkdtemp(path.join(tmpdir(), "mon-install-"));
  env = { HOME: home, PATH: `${path.join(home, "bin")}:${process.env.PATH}`, npm_config_prefix: home };
  const pack = ["pack", "--json", "--pack-destination", home, path.join(root, "apps/mon/dist")];
  [tarball] = JSON.parse((await run("npm", pack, { cwd: home, env })).stdout);
  await run("npm", ["install", "--global", "--offline", `./${tarball.filename}`], { cwd: home, env });
});
afterAll(() => rm(home, { recursive: true }));

test("the package has at most 10 MB, and needs no other", async () => {
  expect(tarball.size).toBeLessThan(10e6);
  const { stdout } = await run("npm", ["ls", "--global", "--all", "--parseable"], { cwd: home, env });
  expect(stdout.trim().split("\n")).toEqual([
    expect.stringMatching(/lib$/),
    expect.stringMatching(/node_modules\/@mon\/broker$/),
  ]);
});

test("npx runs it from the tarball, without an installation", async () => {
  const npx = ["--yes", "--offline", `./${tarball.filename}`, "--version"];
  const { stdout } = await run("npx", npx, { cwd: home, env });
  const [version, commit = ""] = stdout.trimEnd().split("+");
  expect(version).toMatch(/^\d+\.\d+\.\d+$/);
  const head = spawnSync("git", ["rev-parse", "HEAD"], { cwd: import.meta.dirname, encoding: "utf8" });
  expect(commit).toBe(head.stdout.slice(0, 7));
});

test("the archive with Node in it runs where there is none", async () => {
  const name = await assembleStandalone(home);
  const options = { env: { PATH: "/usr/bin:/bin" } };
  const { stdout } = await run(path.join(home, name, "bin/mon-broker"), ["--print-config"], options);
  expect(stdout).toContain("7400");
  const bill = JSON.parse(await readFile(path.join(home, name, "lib/mon/sbom.cdx.json"), "utf8"));
  const names = bill.components.map((component: { name: string }) => component.name);
  expect(names).toEqual(expect.arrayContaining(["classic-level", "node"]));
});

test.runIf(process.env.MON_TEST === "full")("that archive has at most 50 MB", async () => {
  const file = path.join(home, await packStandalone(home));
  expect((await stat(file)).size).toBeLessThan(50e6);
  await run("sha256sum", ["--check", `${file}.sha256`], { cwd: home });
});

test("mon service install writes units that systemd takes, whose broker says when it serves", async () => {
  for (const name of ["broker", "agent"])
    await run("mon", ["service", "install", name, "--root", home], { cwd: home, env });
  const units = ["broker", "agent"].map((name) => path.join(home, `etc/systemd/system/mon-${name}.service`));
  if (hasSystemd) await run("systemd-analyze", ["verify", ...units]);
  for (const unit of hasSystemd ? units : [])
    await run("systemd-analyze", ["security", "--offline=true", "--threshold=40", unit]);

  await writeFile(path.join(home, "bin/systemd-notify"), `#!/bin/sh\necho "$@" > "${home}/notified"\n`, {
    mode: 0o755,
  });
  const [program, ...args] = /^ExecStart=(.*)$/m.exec(await readFile(units[0]!, "utf8"))![1]!.split(" ");
  const here = args.map((argument) => argument.replace(/^\/etc/, path.join(home, "etc")));
  const own = ["--data-dir", path.join(home, "data"), "--grpc-port", "0", "--http-port", "0"];
  const broker = spawn(program!, [...here, ...own], {
    env: { ...env, NOTIFY_SOCKET: "here" },
    stdio: "ignore",
  });
  const exited = once(broker, "exit");
  await expect.poll(() => readFile(path.join(home, "notified"), "utf8"), waiting).toBe("--ready\n");
  if (process.platform === "linux")
    expect(await readFile(`/proc/${broker.pid}/environ`, "utf8")).toContain("MALLOC_ARENA_MAX=2");
  broker.kill("SIGTERM");
  expect(await exited).toEqual([0, null]);
});

test("mon from the tarball serves", () => expectServing(home));

// npm fetches the whole tool chain and builds, which is too slow alongside the other tests. `.ci/run` runs this test
// afterwards.
test.runIf(process.env.MON_TEST === "full")("mon from git serves", { timeout: 900_000 }, async () => {
  // The repository holds the working tree, including uncommitted changes.
  const repository = path.join(home, "mon.git");
  const identity = ["-c", "user.name=test", "-c", "user.email=test@example.org"];
  const git = (...args: string[]) =>
    run("git", [...identity, "--git-dir", repository, "--work-tree", root, ...args], { cwd: root, env });
  await run("git", ["init", "--bare", repository], { env });
  // This is retried, because other tests create and delete files meanwhile.
  await vi.waitFor(() => git("add", "--all"), waiting);
  await git("commit", "--quiet", "--message", "all files");
  // npm needs the user's registry settings to fetch the tool chain, but must not inherit other variables of npm and nx.
  const isOfRunner = (name: string): boolean =>
    /^(NX_|npm_)/.test(name) && !/registry|proxy|cafile/.test(name);
  const online = Object.fromEntries(Object.entries(process.env).filter(([name]) => !isOfRunner(name)));
  const prefix = path.join(home, "from-git");
  const install = ["install", "--global", "--prefer-offline", "--prefix", prefix, `git+file://${repository}`];
  await run("npm", install, { cwd: home, env: online });
  await expectServing(prefix);
});

/** The installed commands serve the page and this machine's metrics, take a report, answer a query, and stop at a signal. */
async function expectServing(prefix: string): Promise<void> {
  const options = { cwd: prefix, env: { ...env, HOME: prefix } };
  const args = ["start", "--grpc-port", "0", "--http-port", "0"];
  const mon = spawn(path.join(prefix, "bin/mon"), args, { ...options, stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(mon, "exit");
  let http = "";
  let grpc = "";
  for await (const line of createInterface(mon.stdout)) {
    http = /^mon is running: open (\S+) /.exec(line)?.[1] ?? http;
    grpc = /^The agent reports to (\S+) /.exec(line)?.[1] ?? grpc;
    if (grpc !== "") break;
  }
  expect(await (await fetch(http)).text()).toContain("<html");

  const samples = [{ name: "temperature_celsius", value: 21.5 }];
  const report = { hostId: "kitchen", time: new Date().toISOString(), samples };
  const push = await fetch(`${http}/mon.v1.MonitorService/Push`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ reports: [report] }),
  });
  expect(await push.json()).toMatchObject({ outcome: { samplesStored: 1, durability: "DURABILITY_FSYNC" } });

  const monctl = async (...words: string[]): Promise<string> =>
    (await run(path.join(prefix, "bin/monctl"), ["--broker", grpc, ...words], options)).stdout;
  expect(await monctl("query", "temperature_celsius")).toMatch(/kitchen.* 21\.5/);
  await expect.poll(() => monctl("hosts")).toContain("mon-agent");

  // The first token cuts off the other sender, but not mon's own agent.
  const created = await run(
    path.join(prefix, "bin/monctl"),
    ["--broker", grpc, "token", "create", "admin"],
    options,
  );
  expect(created.stderr).toContain("the hosts that are sending (1): kitchen.");
  const headers = { authorization: `Bearer ${/mon_[\w-]+/.exec(created.stdout)![0]}` };
  const query = new URLSearchParams({
    query: `timestamp(system_memory_limit_bytes) > ${Date.now() / 1_000}`,
  });
  const get = async (route: string): Promise<string> =>
    await (await fetch(`${http}${route}`, { headers })).text();
  await expect.poll(() => get(`/api/v1/query?${query}`), { timeout: 60_000 }).toContain('"value"');
  expect(await get("/metrics")).not.toContain("unauthenticated");

  mon.kill("SIGTERM");
  expect(await exited).toEqual([0, null]);
}
