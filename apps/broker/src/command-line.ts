import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import {
  type BrokerConfig,
  brokerSchema,
  type ConfigInput,
  type LoadedConfig,
  listFlags,
  loadConfig,
} from "@mon/config";
import { textOf } from "@mon/config-file/internal";
import { assertScanRanges, CheckRules } from "@mon/host-watch";
import { readNamed } from "@mon/runtime";
import { Command, type OptionValues } from "commander";
import { ExitCode } from "./exit-code.ts";
import { version } from "./version.ts";

/** The parsed command line. */
export interface Instruction {
  /** Returns the flags, the environment and the current content of the file. @throws {ConfigError} if the file is unreadable */
  readonly read: () => ConfigInput;
  readonly action: "run" | "check" | "print" | "recover";
  /** The options of the `recover` action. */
  readonly recovery: {
    /** The backup file, directory or S3 URL to recover from. If undefined, the broker recovers from its own state. */
    readonly backup: string | undefined;
    /** Whether `--yes` was given. Without it, recovery is a dry run. */
    readonly isAgreed: boolean;
    /** Whether the broker starts after the recovery, instead of exiting. */
    readonly thenStart: boolean;
  };
}

const examples = `
Examples:
  mon-broker                                     start on 127.0.0.1, data in ./data
  mon-broker --config /etc/mon/broker.yaml       start from a file
  mon-broker --check-config --config broker.yaml validate a file, and exit
  mon-broker --print-config --grpc-port 7500     show each value and where it comes from
  MON_STORE_RETENTION_MS=30d mon-broker          set any key by environment
  mon-broker --set store.retentionMs=30d         set any key by flag`;

/** Parses the command line. The process exits after `--help`, `--version` or a usage error. */
export function readCommandLine(argv: readonly string[], env: NodeJS.ProcessEnv): Instruction {
  const command = new Command("mon-broker")
    .description(
      "Runs a mon broker, which receives, stores and queries monitoring data, standalone or in a cluster.",
    )
    .version(version)
    .option("--config <file>", "YAML file with the configuration (environment MON_CONFIG)")
    .option(
      "--check-config",
      "check the configuration and the files that it names, and exit: 0 when they are valid, 78 when not",
    )
    .option("--print-config", "print the effective configuration, with the origin of each value, and exit")
    .option(
      "--recover-cluster [backup]",
      "after losing a majority of the voters: preview how this broker would continue alone, from its own state or from a backup (a file, a directory or an S3 URL), and exit",
    )
    .option("--yes", "with --recover-cluster: perform the recovery, and exit")
    .option("--start", "with --recover-cluster and --yes: start the broker after the recovery")
    .option("--set <path=value>", "set any key by its path; repeatable", collect, [])
    .addHelpText("after", examples)
    .showHelpAfterError("(run with --help for usage)")
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : ExitCode.configInvalid));
  for (const { flag, description } of listFlags(brokerSchema)) command.option(flag, description);
  command.parse(argv, { from: "user" });
  const options = command.opts();
  const file: string | undefined = options.config ?? (env.MON_CONFIG || undefined);
  const read = (): ConfigInput => ({
    flags: options,
    set: options.set,
    env,
    ...(file !== undefined && { file: { path: file, text: readNamed("--config", file, textOf, "flag") } }),
    defaults: { nodeId: nodeIdFrom(hostname()) },
    readSecret: (path) => textOf(readFileSync(path)),
  });
  const { recoverCluster, yes: isAgreed = false, start: thenStart = false } = options;
  if (thenStart && !(recoverCluster && isAgreed))
    command.error("error: --start needs --recover-cluster and --yes");
  const backup = typeof recoverCluster === "string" ? recoverCluster : undefined;
  return { read, action: actionOf(options), recovery: { backup, isAgreed, thenStart } };
}

/** @throws {ConfigError} when the configuration is invalid */
export function loadBrokerConfig(input: ConfigInput): LoadedConfig<BrokerConfig> {
  const loaded = loadConfig(brokerSchema, input);
  // The schema validates only the fields of checks and scan ranges. These calls also validate their meaning and allowed addresses.
  const { hosts } = loaded.config;
  new CheckRules(hosts, loaded.settings.get("hosts.checks"));
  assertScanRanges(hosts, loaded.settings.get("hosts.scan.ranges")!);
  return loaded;
}

function actionOf({ checkConfig, printConfig, recoverCluster }: OptionValues): Instruction["action"] {
  if (checkConfig) return "check";
  if (printConfig) return "print";
  return recoverCluster ? "recover" : "run";
}

function collect(value: string, values: string[]): string[] {
  return [...values, value];
}

/** Derives a valid node id from a host name by replacing invalid characters. */
function nodeIdFrom(name: string): string {
  return (
    name
      .replace(/[^A-Za-z0-9._-]/g, "-")
      .replace(/^[^A-Za-z0-9]+/, "")
      .slice(0, 128) || "broker"
  );
}
