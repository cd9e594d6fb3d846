/**
 * `npm test`: sets up what is missing and runs every check of the repository, or with names only those projects':
 *
 *     npm test                 everything
 *     npm test -- hashring     one project
 *
 * A test file that fails runs once more when nothing else does. One that passes then was upset by the busy machine: it
 * counts as passed, and is named under `flaky:`, as what to mend next.
 *
 * The last line is `N passed, M failed`. Unchanged projects come from nx's cache and count as they did.
 */
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import {
  ensureDependencies,
  ensureNeighbours,
  ensureProgram,
  ensureSystemPackages,
  ensureValkey,
  main,
  root,
  SetupError,
  toolEnvironment,
} from "./setup.mjs";
import { runStaticChecks } from "./static-checks.mjs";
import { filesToRepeat, tally } from "./tally.mjs";

/** A test that spins for ever cannot be timed out from inside; a run of all tasks never takes this long. */
const tasksTimeoutMs = 45 * 60_000;
/** All second runs of failed files together. */
const repeatsTimeoutMs = 3 * 60_000;
const runFile = path.join(root, ".nx", "cache", "run.json");

await main(async () => {
  const names = process.argv.slice(2);
  const unknownFlag = names.find((name) => name.startsWith("-"));
  if (unknownFlag !== undefined)
    throw new SetupError(`unknown option ${unknownFlag}: give names of projects`);

  const projects = foldersByProject(names);
  await section("dependencies", ensureDependencies);
  // Beside the set-up, which mostly waits for the network; before the tests, which leave sources in the projects for a moment.
  const [checks] = await section("types, lint, unused code, and set-up", () =>
    Promise.all([
      runStaticChecks([...projects.values()], { isAll: names.length === 0, env: testEnvironment() }),
      setUpPrograms(),
    ]),
  );
  for (const { title, ok, output } of checks)
    console.log(ok ? `ok  ${title}` : `FAILED  ${title}\n${output}`);
  const total = await section("test, build", () => runTasks(projects, names));
  const failedChecks = checks.filter(({ ok }) => !ok).map(({ title }) => title);
  total.passed += checks.length - failedChecks.length;
  total.failed += failedChecks.length;
  total.failures.push(...failedChecks);

  console.log();
  for (const failure of total.failures) console.log(`failed: ${failure}`);
  if (total.flaky.length > 0) console.log(`flaky:\n${total.flaky.map((file) => `  ${file}`).join("\n")}`);
  if (total.skipped > 0) console.log(`${total.skipped} skipped`);
  console.log(`${total.passed} passed, ${total.failed} failed`);
  return total.failed === 0 && total.passed > 0 ? 0 : 1;
});

async function setUpPrograms() {
  await ensureSystemPackages(["chromium", "redis", "openssl", "nmap"]);
  await ensureValkey();
  await ensureProgram("promtool");
  await ensureNeighbours();
}

async function section(title, run) {
  console.log(`\n== ${title}`);
  const started = performance.now();
  const result = await run();
  console.log(`== ${title}: ${((performance.now() - started) / 1000).toFixed(1)} s`);
  return result;
}

/** @returns project name → folder, of all workspaces or of those named, with or without the scope */
function foldersByProject(names) {
  const folders = ["packages", "apps"].flatMap((parent) =>
    fs.readdirSync(path.join(root, parent)).map((name) => path.join(root, parent, name)),
  );
  const all = new Map();
  for (const folder of [...folders, path.join(root, "tools")]) {
    const manifest = path.join(folder, "package.json");
    if (fs.existsSync(manifest)) all.set(JSON.parse(fs.readFileSync(manifest, "utf8")).name, folder);
  }
  if (names.length === 0) return all;
  return new Map(
    names.map((name) => {
      const full = name.startsWith("@mon/") ? name : `@mon/${name}`;
      if (!all.has(full)) throw new SetupError(`expected one of ${[...all.keys()].join(", ")}, got ${name}`);
      return [full, all.get(full)];
    }),
  );
}

function runTasks(projects, names) {
  // What an earlier run left must not be counted; nx puts back what it takes from its cache.
  for (const folder of projects.values())
    fs.rmSync(path.join(folder, ".reports"), { recursive: true, force: true });
  fs.rmSync(runFile, { force: true });
  const chosen = names.length === 0 ? [] : ["-p", [...projects.keys()].join(",")];
  // More than there are cores in CI: tests of brokers mostly wait. nx begins with what other tasks wait for, so the longest
  // suites, of broker, monctl and tools, have the empty task `test-first` that waits for them.
  const options = ["--parallel=4", "--outputStyle=static-failures-only", ...chosen];
  const { error } = runTool("nx", ["run-many", "-t", "test,build,test-first", ...options], {
    timeout: tasksTimeoutMs,
  });
  const failed = (reason) => ({ passed: 0, failed: 1, skipped: 0, failures: [reason], flaky: [] });
  if (error !== undefined) return failed(`the tasks did not end within ${tasksTimeoutMs / 60_000} minutes`);
  if (!fs.existsSync(runFile)) return failed("nx did not run");
  const tasks = readJson(runFile).tasks.filter(({ target }) => target !== "test-first");
  const reports = new Map([...projects.keys()].map((name) => [name, readReport(projects, name)]));
  const reportOf = (name) => reports.get(name);
  const secondReports = repeat(projects, filesToRepeat({ tasks }, reportOf));
  return tally({ tasks }, reportOf, (file) => secondReports.get(file));
}

/** Runs each of the test files alone. @returns their reports by path */
function repeat(projects, files) {
  const deadlineMs = performance.now() + repeatsTimeoutMs;
  return new Map(
    files.map(({ projectName, path: file }) => {
      console.log(`\n== once more, alone: ${file}`);
      fs.rmSync(reportFile(projects, projectName), { force: true });
      const { status } = runTool("vitest", ["run", path.join(root, file)], {
        cwd: projects.get(projectName),
        timeout: Math.max(1, Math.ceil(deadlineMs - performance.now())),
      });
      return [file, status === 0 ? readReport(projects, projectName) : undefined];
    }),
  );
}

function reportFile(projects, name) {
  return path.join(projects.get(name), ".reports", "tests.json");
}

function readReport(projects, name) {
  const file = reportFile(projects, name);
  return fs.existsSync(file) ? readJson(file) : undefined;
}

function testEnvironment() {
  const env = toolEnvironment();
  if (env.CI === "true") Object.assign(env, { NO_COLOR: "1", FORCE_COLOR: "0" });
  // Warnings about the user's own npm configuration, once for each task, would bury what matters.
  env.npm_config_loglevel = "error";
  // One run is like another: a change is judged by what it changes. `npm run test:full` draws new seeds.
  env.SEED ??= "20261123";
  return env;
}

function runTool(name, args, options = {}) {
  const result = spawnSync(path.join(root, "node_modules", ".bin", name), args, {
    cwd: root,
    stdio: "inherit",
    env: testEnvironment(),
    ...options,
  });
  if (result.error !== undefined && result.error.code !== "ETIMEDOUT") throw result.error;
  return result;
}

function readJson(file) {
  return JSON.parse(fs.readFileSync(file, "utf8"));
}
