import { randomBytes } from "node:crypto";
import { closeSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { restrictDirectory } from "@mon/base/node";
import { ensureConfigFile } from "./config-file.ts";
import { brokerOnceReady, type LocalBroker, type PrometheusFiles } from "./local-broker.ts";
import { isCheckout, type RunningProgram, startProgram } from "./programs.ts";
import { ReloadRelay } from "./reload-relay.ts";

/** npm forwards a Ctrl-C that the terminal has already delivered; a repeat this soon is the same one. */
const repeatedSignalMs = 300;
/** The delay before a restart of the agent doubles while the agent keeps failing. */
const restartDelayMs = { min: 1000, max: 30_000 } as const;

/** The folder for data and logs: `.mon` in a checkout, otherwise `mon` in the user's XDG data directory. */
const homeFolder: string = isCheckout
  ? resolve(import.meta.dirname, "../../../.mon")
  : join(process.env.XDG_DATA_HOME || join(homedir(), ".local", "share"), "mon");
const logFolder = join(homeFolder, "logs");

/** What the broker is started with. */
interface BrokerSetup {
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly configFile: string | undefined;
}

interface LoggedProgram extends RunningProgram {
  readonly log: string;
}

/**
 * Runs a broker and an agent that reports this machine, until the broker exits or a stop signal arrives.
 *
 * @param brokerArgs - the broker's own options
 * @returns the broker's exit code
 */
export async function start(brokerArgs: readonly string[]): Promise<number> {
  const { args, env, configFile } = brokerSetup(brokerArgs);
  // With this token the agent keeps working once the broker requires tokens. It is valid until the broker exits.
  const token = `mon_${randomBytes(8).toString("hex")}_${randomBytes(32).toString("base64url")}`;
  const broker = startLogged("broker", args, { ...env, MON_AGENT_OWN_TOKEN: token });
  const running = [broker];
  const stopping = new AbortController();
  let files = filesByFlags(brokerArgs);
  const reloads = (): boolean => (files.prometheusConfig ?? files.alertmanagerConfig) !== undefined;
  const relay = new ReloadRelay(broker.child);
  const onStopSignal = countingListener((count) => {
    if (count > 1) {
      for (const { child } of running) child.kill("SIGKILL");
      return;
    }
    stopping.abort();
    void stop(running);
  });
  process.on("SIGINT", onStopSignal).on("SIGTERM", onStopSignal);
  // Prometheus and Alertmanager reload on SIGHUP. Without their files, it means that the terminal has closed.
  process.on("SIGHUP", () => (reloads() ? relay.reload() : onStopSignal()));

  let ready: LocalBroker | undefined;
  try {
    ready = await brokerOnceReady(broker);
  } catch (error) {
    broker.child.kill("SIGTERM");
    await broker.exited;
    console.error(`${tailOf(broker.log)}mon: ${(error as Error).message}`);
    return 1;
  }
  if (ready === undefined || stopping.signal.aborted) {
    const code = await broker.exited;
    if (!stopping.signal.aborted) process.stderr.write(tailOf(broker.log));
    return code;
  }

  files = ready;
  const { prometheusConfig } = files;
  const scraping = prometheusConfig === undefined ? [] : ["--prometheus-config", prometheusConfig];
  const trust = ready.caFile === undefined ? [] : ["--ca", ready.caFile];
  const agentArgs = ["--interval", "1s", "--broker", ready.grpc, ...trust, ...scraping];
  const agentEnv = {
    MON_AGENT_DATA_DIR: join(ready.dataDir, "agent"),
    // The broker runs on this machine, whatever its address is.
    ...(!process.env.MON_AGENT_SCRAPE_GROUP && { MON_AGENT_RENAME_LOCALHOST: "false" }),
    ...process.env,
    MON_AGENT_TOKEN: process.env.MON_AGENT_TOKEN || token,
  };
  const startAgent = (isRestart: boolean): LoggedProgram => {
    const agent = startLogged("agent", agentArgs, agentEnv, isRestart ? "a" : "w");
    running[1] = agent;
    relay.addAgent(agent.child);
    return agent;
  };
  const agentEnded = superviseAgent(startAgent, { restarts: scraping.length > 0, signal: stopping.signal });
  printFindings(broker.log);
  printWelcome(ready, reloads() ? undefined : configFile);
  if (prometheusConfig !== undefined)
    console.log(`The targets of ${prometheusConfig} are at ${ready.http}/#/targets.`);
  if (reloads()) console.log(`To reload the configuration, run: kill -HUP ${process.pid}`);

  const code = await broker.exited;
  if (!stopping.signal.aborted) {
    stopping.abort();
    console.error(`the broker stopped with code ${code}\n${tailOf(broker.log)}`);
    running[1]?.child.kill("SIGTERM");
  }
  await agentEnded;
  return code;
}

/**
 * Runs the agent, and reports each exit before the signal fires. An agent that scrapes must be restarted here, because a service
 * manager sees only this process.
 */
async function superviseAgent(
  startAgent: (isRestart: boolean) => LoggedProgram,
  { restarts, signal }: { readonly restarts: boolean; readonly signal: AbortSignal },
): Promise<void> {
  let delayMs = 0;
  while (!signal.aborted) {
    const startedMs = performance.now();
    const { exited, log } = startAgent(delayMs > 0);
    const code = await exited;
    if (signal.aborted) return;
    const wasStable = performance.now() - startedMs > restartDelayMs.max;
    delayMs = wasStable || delayMs === 0 ? restartDelayMs.min : Math.min(2 * delayMs, restartDelayMs.max);
    const outlook = restarts ? `it restarts in ${delayMs / 1000} s` : "the broker is still running";
    console.error(`the agent stopped with code ${code}; ${outlook}\n${tailOf(log)}`);
    if (!restarts) return;
    // The wait rejects only when the signal fires, which also ends the loop.
    await sleep(delayMs, undefined, { signal }).catch(() => {});
  }
}

/** Stops the agent first, so that the broker still accepts its last batch. */
async function stop(running: readonly LoggedProgram[]): Promise<void> {
  console.log("stopping: the broker is draining (Ctrl-C again to kill)");
  for (const { child, exited } of running.toReversed()) {
    child.kill("SIGTERM");
    await exited;
  }
}

/** Returns a signal listener that calls `handle` with 1 at the first signal, with 2 at the second, and so on. */
function countingListener(handle: (count: number) => void): () => void {
  let count = 0;
  let lastMs = Number.NEGATIVE_INFINITY;
  return () => {
    const nowMs = performance.now();
    if (nowMs - lastMs < repeatedSignalMs) return;
    lastMs = nowMs;
    count += 1;
    handle(count);
  };
}

/** Starts a program with its output in a log file, so that the terminal stays readable. */
function startLogged(
  name: "broker" | "agent",
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  logMode: "w" | "a" = "w",
): LoggedProgram {
  mkdirSync(logFolder, { recursive: true, mode: 0o700 });
  restrictDirectory(logFolder);
  const log = join(logFolder, `${name}.log`);
  const file = openSync(log, logMode, 0o600);
  try {
    return { log, ...startProgram(name, args, file, env) };
  } finally {
    closeSync(file);
  }
}

function tailOf(log: string): string {
  return `${readFileSync(log, "utf8").trimEnd().split("\n").slice(-20).join("\n")}\n`;
}

/** Gives the broker a data directory and a configuration file in it, unless the user has named a file. */
function brokerSetup(args: readonly string[]): BrokerSetup {
  const named = flagValue(args, "--config") ?? (process.env.MON_CONFIG || undefined);
  const env = { MON_DATA_DIR: join(homeFolder, "data"), ...process.env };
  const assigned = args
    .findLast((argument) => /^(--set=)?dataDir=/.test(argument))
    ?.replace(/^.*?dataDir=/, "");
  const dataDir = flagValue(args, "--data-dir") ?? assigned ?? env.MON_DATA_DIR;
  // A default data directory would override the one in that file.
  if (named !== undefined) return { args, env: process.env, configFile: resolve(named) };
  try {
    const configFile = ensureConfigFile(dataDir);
    return { args: ["--config", configFile, ...args], env, configFile };
  } catch (error) {
    // If the directory is unusable, the broker says so and exits with the code for it.
    console.error(`mon: could not create a configuration file: ${(error as Error).message}`);
    return { args, env, configFile: undefined };
  }
}

/** Returns the files in the flags and the environment. Only the broker knows those in `--set` and its configuration file. */
function filesByFlags(args: readonly string[]): PrometheusFiles {
  const file = (flag: string, variable: string): string | undefined =>
    flagValue(args, flag) ?? (process.env[variable] || undefined);
  return {
    prometheusConfig: file("--prometheus-config", "MON_ALERTS_PROMETHEUS_CONFIG"),
    alertmanagerConfig: file("--alertmanager-config", "MON_ALERTS_ALERTMANAGER_CONFIG"),
  };
}

function flagValue(args: readonly string[], name: string): string | undefined {
  const at = args.findLastIndex((argument) => argument === name || argument.startsWith(`${name}=`));
  return args[at] === name ? args[at + 1] : args[at]?.slice(name.length + 1);
}

/** Prints what the broker has logged about parts of the Prometheus and Alertmanager files that do not work as they did. */
function printFindings(log: string): void {
  // The last line may be incomplete.
  for (const line of readFileSync(log, "utf8").split("\n").slice(0, -1)) {
    if (!line.startsWith("{")) continue;
    const { file, kind, field, reason, msg = "" } = JSON.parse(line) as Record<string, string>;
    if (file && kind && field) console.error(`${file}: ${kind}: ${field}: ${msg}`);
    else if (reason && msg.includes("Alertmanager file")) console.error(reason);
  }
}

function printWelcome({ http, grpc, caFile }: LocalBroker, configFile: string | undefined): void {
  const report = `{"reports":[{"hostId":"kitchen","time":"'$(date -u +%FT%TZ)'","samples":[{"name":"temperature_celsius","value":21.5}]}]}`;
  const monctl = `${monctlCommand()}${grpc === "http://127.0.0.1:7400" ? "" : ` --broker ${grpc}`}`;
  const credentials = http.startsWith("https:")
    ? `  with TLS         monctl needs ${caFile ? `--ca ${caFile} and ` : ""}--token-file, and curl needs the same credentials\n`
    : "";
  const receivers =
    configFile === undefined
      ? ""
      : `  get alerts       add a receiver to ${configFile}, then: ${monctl} alert send-test\n`;
  console.log(`
mon is running: open ${http} in a browser to see this machine.

  push a sample    curl ${http}/mon.v1.MonitorService/Push -H 'content-type: application/json' \\
                     -d '${report}'
  query it back    ${monctl} query temperature_celsius
  see the hosts    ${monctl} hosts
${receivers}${credentials}
The agent reports to ${grpc} every second. Data and logs are in ${homeFolder}. Ctrl-C stops both.`);
}

/** Returns the command with which the user can run `monctl` in this terminal. */
function monctlCommand(): string {
  if (isCheckout) return "npm run -s monctl --";
  // npx installs the commands in a folder that is not on the user's PATH.
  return process.env.npm_command === "exec" ? join(dirname(process.argv[1]!), "monctl") : "monctl";
}
