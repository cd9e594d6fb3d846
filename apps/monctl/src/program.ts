import { Command, CommanderError } from "commander";
import { addAdopt } from "./commands/adopt.ts";
import { addAlert } from "./commands/alert.ts";
import { addBackup } from "./commands/backup.ts";
import { addBoard } from "./commands/board.ts";
import { addChanges } from "./commands/changes.ts";
import { addCheck } from "./commands/check.ts";
import { addCluster } from "./commands/cluster.ts";
import { addCompletion } from "./commands/completion.ts";
import { addConfig } from "./commands/config.ts";
import { addDelete } from "./commands/delete.ts";
import { addExport } from "./commands/export.ts";
import { addHosts } from "./commands/hosts.ts";
import { addImport } from "./commands/import.ts";
import { addMetrics } from "./commands/metrics.ts";
import { addMigrate } from "./commands/migrate.ts";
import { addPush } from "./commands/push.ts";
import { addQueries } from "./commands/queries.ts";
import { addQuery } from "./commands/query.ts";
import { addRaft } from "./commands/raft.ts";
import { addRejections } from "./commands/rejections.ts";
import { addRing } from "./commands/ring.ts";
import { addScale } from "./commands/scale.ts";
import { addStatus } from "./commands/status.ts";
import { addStore } from "./commands/store.ts";
import { addTargets } from "./commands/targets.ts";
import { addTimeline } from "./commands/timeline.ts";
import { addTls } from "./commands/tls.ts";
import { addToken } from "./commands/token.ts";
import { addUsage } from "./commands/usage.ts";
import { addWatch } from "./commands/watch.ts";
import type { Choose } from "./context.ts";
import { MonctlError } from "./errors.ts";
import { examples, watchDefault } from "./help.ts";
import { formatHelp } from "./help-layout.ts";
import { defaults } from "./settings.ts";

const exitCodesHelp = `
Exit codes:
  0 ok  1 failure  2 usage  3 not found  4 unauthorised  5 unreachable  6 conflict  7 timeout  8 not leader, no quorum
  9 status --check found a problem
`;

/**
 * Builds the tree of commands.
 *
 * @param choose - called by the command that matches the command line, with its output formats and its action
 * @param write - receives the output of `--help` and `--version`
 */
export function createProgram(version: string, choose: Choose, write: (text: string) => void): Command {
  const program = new Command("monctl")
    .description("The command line for operators of mon.")
    .version(version, "-V, --version", "print the version")
    .helpOption("-h, --help", "print help")
    .option("--broker <address>", `a broker's gRPC port (env: MON_BROKER, default: ${defaults.broker})`)
    .option("--ca <file>", "PEM file of the CA that signed the broker's certificate (env: MON_CA)")
    .option("--cert <file>", "PEM file of your own certificate (env: MON_CERT)")
    .option("--key <file>", "PEM file of the key of --cert (env: MON_KEY)")
    .option("--token-file <file>", "file with your token (env: MON_TOKEN_FILE, or the token in MON_TOKEN)")
    .option(
      "--timeout <duration>",
      `timeout for a connection or a response (env: MON_TIMEOUT, default: ${defaults.timeout})`,
    )
    .option("-o, --output <format>", "table, json, jsonl, or csv for query (default: table)")
    .option("--json", "the same as --output json; errors too")
    .option("-q, --quiet", "ids only")
    .option("--no-headers", "omit the header line of tables")
    .option("--no-color", "no colours (env: NO_COLOR)")
    .option("--trace", "show requests on stderr")
    .configureHelp({ showGlobalOptions: true, formatHelp })
    .configureOutput({ writeOut: write, writeErr: () => {} })
    .exitOverride();
  program.addHelpText(
    "after",
    examples(
      "monctl status",
      "monctl hosts --sort seen",
      "monctl query system_cpu_utilization_ratio --start -6h",
      "monctl cluster restore /backups/mon --until today",
    ) + exitCodesHelp,
  );
  const adders = [
    addStatus,
    addHosts,
    addTargets,
    addMetrics,
    addUsage,
    addQuery,
    addQueries,
    addRejections,
    addTimeline,
    addChanges,
    addExport,
    addPush,
    addCheck,
    addImport,
    addDelete,
    addWatch,
    addAlert,
    addBoard,
    addConfig,
    addCluster,
    addScale,
    addRing,
    addRaft,
    addBackup,
    addAdopt,
    addMigrate,
    addStore,
    addToken,
    addTls,
    addCompletion,
  ];
  for (const add of adders) add(program, choose);
  return program;
}

/**
 * Parses a command line; the chosen command calls `choose`.
 *
 * @param args - without the program's name
 * @returns false for `--help` or `--version`, whose output has already been written
 * @throws {MonctlError} MONCTL_USAGE, with a suggestion if a similar command or option exists
 */
export function parseArguments(program: Command, args: readonly string[]): boolean {
  try {
    program.parse(expandWatch(args), { from: "user" });
    return true;
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) return false;
    throw usageError(error);
  }
}

/** Whether errors are wanted as JSON, which must be known even when the command line cannot be parsed. */
export function wantsJson(args: readonly string[]): boolean {
  return args.some(
    (arg, index) =>
      arg === "--json" ||
      /^(?:--output=|-o=?)jsonl?$/.test(arg) ||
      (/^jsonl?$/.test(arg) && (args[index - 1] === "--output" || args[index - 1] === "-o")),
  );
}

/** Gives a bare `--watch` its default value. Otherwise Commander would parse the `web-` in `--watch web-` as the interval. */
function expandWatch(args: readonly string[]): string[] {
  const end = args.indexOf("--");
  return args.map((arg, index) =>
    arg === "--watch" && (end < 0 || index < end) ? `--watch=${watchDefault}` : arg,
  );
}

function usageError(error: CommanderError): MonctlError {
  if (error.code === "commander.help") {
    return new MonctlError("MONCTL_USAGE", "missing command", {
      hint: "list them with: monctl --help",
    });
  }
  const [message, suggestion] = error.message.replace(/^error: /, "").split("\n(Did you mean ");
  const hint =
    suggestion === undefined ? "see: monctl --help" : `did you mean ${suggestion.replace(/\?\)$/, "")}?`;
  return new MonctlError("MONCTL_USAGE", message!, { hint, cause: error });
}
