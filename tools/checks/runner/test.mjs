/**
 * Sets up what is missing and runs one suite of tests, of all projects or of those named:
 *
 *     npm test                        types, lint, and all test files except `*.e2e.test.ts`
 *     npm test -- hashring            the same for one project
 *     npm run test:e2e                the files `*.e2e.test.ts`
 *     npm run test:full               all test files, with long runs and random seeds
 *     TEST_SCALE=10 npm run test:full the same with ten times as many random cases
 *
 * A failed test file runs once more, alone. If it passes then, it counts as passed and is listed under `flaky:`, to be fixed.
 * The same applies to a task that hangs once. The full suite repeats nothing, because other seeds could hide the failure.
 *
 * The last line is `N passed, M failed`. Unchanged projects are counted with their results from nx's cache.
 */
import fs from "node:fs";
import path from "node:path";
import { workspaceFolders } from "../../build/workspaces.mjs";
import { onStopSignal, startChild } from "../../harness/children.mjs";
import { testScale } from "../../harness/test-scale.mjs";
import {
  ensureDependencies,
  ensureTestPrograms,
  main,
  root,
  SetupError,
  toolEnvironment,
} from "../../setup.mjs";
import { runStaticChecks } from "./static-checks.mjs";
import { declaredPrograms, hasEndToEndTests } from "./suites.mjs";
import { filesToRepeat, skippedTests, slowestFiles, tally } from "./tally.mjs";
import { readProgress, stoppedTasks, supervise } from "./watchdog.mjs";

/** The npm scripts pass `unit`, `e2e` or `full`, and the user adds names of projects. */
const [suite, ...names] = process.argv.slice(2);
const isFull = suite === "full";

/** A run counts as hung if no test ends for this long. A test that merely waits times out after 5 minutes, or 20 in the full suite. */
const stallMs = (isFull ? 25 * testScale() : 7) * 60_000;
/** The limit of all tasks and repeats together. It leaves room for a machine that is several times slower than usual. */
const testsTimeoutMs = (isFull ? 300 * testScale() : 80) * 60_000;
/** Prometheus's PromQL test scripts are not part of this repository. They run if this folder exists. */
const promqlScripts = path.resolve(root, "../shared/promqltest");
const runFile = path.join(root, ".nx", "cache", "run.json");
/** The tool that is running. It has its own process group, so a Ctrl-C does not reach it. */
let runningTool;
let isInterrupted = false;

await main(async () => {
  if (!["unit", "e2e", "full"].includes(suite))
    throw new SetupError(`expected the suite unit, e2e or full, got ${suite}`);
  const unknownFlag = names.find((name) => name.startsWith("-"));
  if (unknownFlag !== undefined)
    throw new SetupError(`unknown option ${unknownFlag}: give names of projects`);

  const projects = new Map(
    [...foldersByProject(names)].filter(([, folder]) => suite !== "e2e" || hasEndToEndTests(folder)),
  );
  if (projects.size === 0)
    throw new SetupError(`no end-to-end tests in ${names.join(", ")}: run npm test -- ${names.join(" ")}`);
  const folders = [...projects.values()];
  // The programs come first, so that a user who must install one does not wait for that message.
  await ensureTestPrograms(declaredPrograms(folders, suite));
  await ensureDependencies();
  // The checks run before the tests, because some tests write temporary source files into the projects.
  const check = () => runStaticChecks(folders, { isAll: names.length === 0, env: testEnvironment() });
  const checks = suite === "unit" ? await section("types, lint, and unused code", check) : [];
  for (const { title, ok, output } of checks)
    console.log(ok ? `ok  ${title}` : `FAILED  ${title}\n${output}`);
  const total = await section("test", () => runTasks(projects));
  const failedChecks = checks.filter(({ ok }) => !ok).map(({ title }) => title);
  total.passed += checks.length - failedChecks.length;
  total.failed += failedChecks.length;
  total.failures.push(...failedChecks);

  console.log();
  for (const failure of total.failures) console.log(`failed: ${failure}`);
  for (const file of total.flaky) console.log(`flaky: ${file}`);
  if (total.skipped > 0) console.log(`${total.skipped} skipped`);
  console.log(`${total.passed} passed, ${total.failed} failed`);
  return total.failed === 0 && total.passed > 0 ? 0 : 1;
});

async function section(title, run) {
  console.log(`\n== ${title}`);
  const started = performance.now();
  const result = await run();
  console.log(`== ${title}: ${((performance.now() - started) / 1000).toFixed(1)} s`);
  return result;
}

/** @returns the folders by project name, for the named projects (`@mon/` is optional) or else for all */
function foldersByProject(names) {
  const folders = workspaceFolders(root).map((folder) => path.join(root, folder));
  const all = new Map(folders.map((folder) => [readJson(path.join(folder, "package.json")).name, folder]));
  if (names.length === 0) return all;
  return new Map(
    names.map((name) => {
      const full = name.startsWith("@mon/") ? name : `@mon/${name}`;
      if (!all.has(full)) throw new SetupError(`expected one of ${[...all.keys()].join(", ")}, got ${name}`);
      return [full, all.get(full)];
    }),
  );
}

async function runTasks(projects) {
  onStopSignal((signal) => {
    isInterrupted = true;
    runningTool?.kill(signal);
  });
  const progressFiles = [...projects.values()].map((folder) => path.join(folder, ".reports", "progress.txt"));
  const limits = {
    progress: () => readProgress(progressFiles),
    stallMs,
    deadlineMs: Date.now() + testsTimeoutMs,
  };
  const first = await runNx(projects, limits);
  // The tasks that have passed come from nx's cache the second time.
  const last = first.stop?.reason === "stalled" && !isFull ? await runNx(projects, limits) : first;
  if (last.run === undefined && last.stop === undefined)
    return { passed: 0, failed: 1, skipped: 0, failures: ["nx did not run"], flaky: [] };

  const tasks = (last.run?.tasks ?? []).filter(({ target }) => !target.startsWith("test-first"));
  const reports = new Map([...projects.keys()].map((name) => [name, readReport(projects, name)]));
  const reportOf = (name) => reports.get(name);
  if (names.length === 0) console.log(`slowest files:\n${slowestFiles([...reports.values()]).join("\n")}`);
  const files = last.stop === undefined && !isFull ? filesToRepeat({ tasks }, reportOf) : [];
  const secondReports = await repeat(projects, files, limits);
  const total = tally({ tasks }, reportOf, (file) => secondReports.get(file));
  for (const line of skippedTests([...reports.values()], isFull)) console.log(`skipped: ${line}`);
  if (last.stop !== undefined) {
    total.failed = Math.max(total.failed, 1);
    total.failures.push(describeStop(last));
  } else if (first.stop !== undefined) total.flaky.push(describeStop(first));
  return total;
}

/** Runs the tasks. @returns nx's record of them, and why they were stopped, if they were */
async function runNx(projects, limits) {
  // Reports of an earlier run must not be counted. nx restores those of cached tasks.
  for (const folder of projects.values())
    fs.rmSync(path.join(folder, ".reports"), { recursive: true, force: true });
  fs.rmSync(runFile, { force: true });
  const chosen = ["-p", [...projects.keys()].join(",")];
  const { stop } = await runTool("nx", ["run-many", ...nxOptions(), ...chosen], root, limits);
  const run = fs.existsSync(runFile) ? readJson(runFile) : undefined;
  if (stop !== undefined) console.log(`\n== ${describeStop({ run, stop })}`);
  return { run, stop };
}

/**
 * nx starts with the tasks that have most dependants, so an empty task `test-first` depends on each long suite, and a second one
 * on the broker's, which is the longest. CPU-bound suites run at a lower priority: see `harness/processor-share.ts`.
 */
function nxOptions() {
  // The clusters of the full suite stall with less than a core. Only the libraries' suites therefore run beside the broker's, one at
  // a time. The tools, which start clusters too, have no dependants and come after them.
  if (isFull)
    return ["-t", "test,test-first-of-all", "--parallel=2", "--outputStyle=stream", "--skipNxCache"];
  // The parallelism exceeds the number of cores in CI, because these broker tests mostly wait. Short suites fill the cores at the end.
  return ["-t", "test,test-first,test-first-of-all", "--parallel=3", "--outputStyle=static-failures-only"];
}

function describeStop({ run, stop }) {
  const why =
    stop.reason === "stalled"
      ? `made no progress for ${stallMs / 60_000} minutes`
      : `did not end within ${testsTimeoutMs / 60_000} minutes`;
  const where = stop.progress === "" ? "" : ` (${stop.progress.replaceAll("\n", "; ")})`;
  return `${stoppedTasks(run, stop).join(", ")} ${why}${where}`;
}

/**
 * Runs each of the test files alone, until one fails again, because the suite has then failed whatever the others do.
 *
 * @returns the reports of those that passed, by path
 */
async function repeat(projects, files, limits) {
  const reports = new Map();
  for (const { projectName, path: file } of files) {
    console.log(`\n== once more, alone: ${file}`);
    fs.rmSync(reportFile(projects, projectName), { force: true });
    const args = ["run", path.join(root, file)];
    const { status, stop } = await runTool("vitest", args, projects.get(projectName), limits);
    if (stop !== undefined) console.log(`== ${file} did not end (${stop.reason})`);
    if (stop !== undefined || status !== 0) break;
    reports.set(file, readReport(projects, projectName));
  }
  return reports;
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
  // nx forces colours unless FORCE_COLOR is set, and Node warns if that contradicts NO_COLOR.
  if (env.CI === "true" || env.NO_COLOR) Object.assign(env, { NO_COLOR: "1", FORCE_COLOR: "0" });
  // Otherwise every task would repeat the warnings about the user's npm configuration.
  env.npm_config_loglevel = "error";
  if (isFull) env.MON_TEST = "full";
  // A fixed seed makes runs repeatable, so that a new failure is due to the change.
  else env.SEED ??= "20261123";
  if (fs.existsSync(promqlScripts)) env.PROMQLTEST_DIR ??= promqlScripts;
  // Selects the files in `defineTests`, and is part of nx's hash of each test task.
  env.TEST_SUITE = suite;
  return env;
}

async function runTool(name, args, cwd, limits) {
  const command = path.join(root, "node_modules", ".bin", name);
  const started = startChild(command, args, { cwd, env: testEnvironment() });
  runningTool = started.child;
  const ended = await supervise(started, limits);
  if (isInterrupted) throw new SetupError("the tests were interrupted");
  return ended;
}

function readJson(file) {
  return JSON.parse(fs.readFileSync(file, "utf8"));
}
