import { accessSync, constants } from "node:fs";
import { checkAlertFiles, checkAlertsConfig } from "@mon/alert-node";
import { readPeerTls } from "@mon/cluster-node";
import type { BrokerConfig, LoadedConfig } from "@mon/config";
import { ConfigError, type ConfigProblem } from "@mon/config-file/internal";
import { AddressChooser } from "@mon/hostmgr-node";
import { type HostFileProblem, readHostFile } from "@mon/hostmgr-node/internal";
import { readNamed, readPem } from "@mon/runtime";
import { checkRetentionRules, redisServersOptions } from "@mon/store-node";
import { readAuthority } from "./authority-files.ts";
import { readPrometheusFile } from "./prometheus-file.ts";
import { readTlsFiles } from "./tls-files.ts";

/**
 * Reads every file that a configuration names, as a running broker would, and checks its retention rules.
 *
 * @throws {ConfigError} with the problems of all files
 */
export function checkFiles(loaded: LoadedConfig<BrokerConfig>): void {
  const { config, settings } = loaded;
  const { store, hosts } = config;
  const unreadable = [...settings.values()].flatMap(({ path, value }) =>
    /(^|\.)tls\.\w+File$/.test(path) && typeof value === "string"
      ? problemsOf(() => readPem(path, value))
      : [],
  );
  const known = new Set(unreadable.map(({ path }) => path));
  const uses = [
    () => readTlsFiles(config),
    () => readPeerTls(config),
    () => readAuthority(config),
    () => checkAlertsConfig(config),
    () => checkRetentionRules(loaded),
    () => store.kind === "redis" && redisServersOptions(store.redis),
    () => hosts.file !== undefined && assertHosts(hosts.file, hosts.ranges),
    ...hosts.checks.map((check, i) => () => check.kind === "script" && assertScript(i, check.path)),
  ];
  const problems = [...unreadable, ...uses.flatMap(problemsOf).filter(({ path }) => !known.has(path))];
  if (problems.length > 0) throw new ConfigError(problems);
}

/**
 * Does what {@link checkFiles} does, and also checks the content of rule files and templates. This is `--check-config`.
 *
 * @throws {ConfigError} with the problems of all files
 */
export async function checkFilesAndRules(loaded: LoadedConfig<BrokerConfig>): Promise<void> {
  const { alerts } = loaded.config;
  const ruleFiles = [...alerts.ruleFiles];
  const found = [
    ...problemsOf(() => checkFiles(loaded)),
    ...problemsOf(() => ruleFiles.push(...(readPrometheusFile(alerts)?.ruleFiles ?? []))),
  ];
  const known = new Set(found.map(({ path }) => path));
  const problems = [
    ...found,
    ...(await checkAlertFiles({ alerts: { ...alerts, ruleFiles } })).filter(({ path }) => !known.has(path)),
  ];
  if (problems.length > 0) throw new ConfigError(problems);
}

function problemsOf(read: () => unknown): readonly ConfigProblem[] {
  try {
    read();
    return [];
  } catch (error) {
    if (error instanceof ConfigError) return error.problems;
    throw error;
  }
}

function assertHosts(file: string, ranges: readonly string[]): void {
  const sourceOf = ({ line, path: [entry] }: HostFileProblem): string =>
    line !== undefined
      ? `${file}:${line}`
      : entry !== undefined
        ? `${file}, entry ${Number(entry) + 1}`
        : file;
  const addresses = new AddressChooser({ ranges: ranges.length === 0 ? undefined : ranges });
  const { problems, problemCount } = readNamed("hosts.file", file, (bytes) =>
    readHostFile(bytes, (host) => addresses.refusalOf(host)),
  );
  if (problemCount === 0) return;
  throw new ConfigError(
    problems.map((problem) => ({
      path: "hosts.file",
      expected: problem.expected,
      value: problem.value,
      origin: "file",
      source: sourceOf(problem),
    })),
    problemCount - problems.length,
  );
}

function assertScript(index: number, file: string): void {
  try {
    accessSync(file, constants.X_OK);
  } catch (cause) {
    const value = cause instanceof Error ? cause.message : String(cause);
    const path = `hosts.checks[${index}].path`;
    throw new ConfigError([
      { path, expected: "a program that can be run", value, origin: "file", source: file },
    ]);
  }
}
