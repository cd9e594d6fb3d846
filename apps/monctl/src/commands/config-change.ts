import type { MessageInitShape } from "@bufbuild/protobuf";
import { ConfigError } from "@mon/config-file/internal";
import type { ConfigChangeOptionsSchema, ConfigOutcome, GetConfigResponse } from "@mon/proto";
import type { Command } from "commander";
import type { Broker } from "../broker.ts";
import { outcomeView } from "../config-views.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples } from "../help.ts";
import { readTextFile } from "../named-file.ts";
import { parseDuration } from "../time.ts";

interface ChangeFlags {
  comment?: string;
  confirmWithin?: string;
  base?: string;
  dryRun?: boolean;
}

/** Sends a configuration change. @param seen - the configuration on which the change is based */
type Send = (
  broker: Broker,
  options: MessageInitShape<typeof ConfigChangeOptionsSchema>,
  seen: GetConfigResponse,
) => Promise<{ readonly outcome?: ConfigOutcome | undefined }>;

/** Adds `config set`, `unset`, `apply`, `rollback` and `confirm`. */
export function addConfigChanges(config: Command, choose: Choose): void {
  const changing = (name: string): Command =>
    config
      .command(name)
      .option("--comment <text>", "the reason for the change, recorded in the history")
      .option("--confirm-within <duration>", "roll it back unless monctl config confirm is run in this time")
      .option("--base <version>", "refuse it if another version came after this one (default: the newest)")
      .option("--dry-run", "validate it on all brokers, and change nothing");
  /** @param prepare - checks the arguments before a broker is called */
  const run = (flags: ChangeFlags, prepare: (context: Context) => Promise<Send>): void =>
    choose(commonFormats, async (context) => change(context, flags, await prepare(context)));
  changing("set")
    .summary("change keys on all brokers")
    .description(
      "Validates the keys on every broker, commits them as a new version, and waits until all have applied it. If one cannot, the old " +
        "values are restored everywhere, and the exit code is 1. Weight and zone name their broker: cluster.zone@mon-3=east. " +
        "A shorter retention deletes data only after store.retentionGraceMs; the command says how much, and when.",
    )
    .argument("<key=value...>", "lists are YAML or JSON")
    .addHelpText(
      "after",
      examples(
        'monctl config set store.retentionMs=14d limits.labelsMax=64 --comment "for the audit"',
        "monctl config set intake.lingerMs=50ms --confirm-within 5m",
      ),
    )
    .action((assignments: string[], flags: ChangeFlags) =>
      run(flags, async () => {
        const set = settingsFrom(assignments);
        return ({ admin, call }, options) => admin.changeConfig({ set, options }, call);
      }),
    );
  changing("unset")
    .summary("revert keys to each broker's local value")
    .description(
      "Removes keys from the cluster's version: each broker uses its own flag, variable, file or default again.",
    )
    .argument("<keys...>", "as in monctl config get")
    .addHelpText("after", examples("monctl config unset limits.labelsMax"))
    .action((unset: string[], flags: ChangeFlags) =>
      run(
        flags,
        async () =>
          ({ admin, call }, options) =>
            admin.changeConfig({ unset, options }, call),
      ),
    );
  changing("apply")
    .summary("set the keys of a file on all brokers")
    .description(
      "Sets the cluster-wide keys from a YAML file. Each broker's own keys, such as ports and secrets, are not sent.",
    )
    .argument("<file>", "a file in the format of mon-broker --config")
    .option("--prune", "unset the keys that the file does not have")
    .addHelpText(
      "after",
      examples("monctl config apply mon.yaml --dry-run", "monctl config apply mon.yaml --prune"),
    )
    .action((file: string, flags: ChangeFlags & { prune?: boolean }) =>
      run(flags, async (context) => {
        const set = await settingsIn(file, context);
        return ({ admin, call }, options, { keys }) => {
          const others = keys.filter(({ key, source }) => source === "cluster" && set[key] === undefined);
          return admin.changeConfig(
            { set, unset: flags.prune ? others.map(({ key }) => key) : [], options },
            call,
          );
        };
      }),
    );
  changing("rollback")
    .summary("go back to the content of an earlier version")
    .description("Commits the content of an earlier version as a new one, in the same way as config set.")
    .argument("<version>", "its number; 0 is the state before the first version")
    .addHelpText("after", examples("monctl config rollback 3"))
    .action((number: string, flags: ChangeFlags) =>
      run(flags, async () => {
        const version = parseVersion(number);
        return ({ admin, call }, options) => admin.rollBackConfig({ version, options }, call);
      }),
    );
  config
    .command("confirm")
    .summary("keep a version that was made with --confirm-within")
    .description(
      "Keeps a version that would be rolled back otherwise. Exits 6 when no version awaits confirmation, or it is too late.",
    )
    .argument("[version]", "its number (default: the one that awaits confirmation)")
    .addHelpText("after", examples("monctl config confirm"))
    .action((number = "0") =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const wanted = parseVersion(number);
          const { admin, call } = await context.broker();
          const { version } = await admin.confirmConfig({ version: wanted }, call);
          const document = { version, confirmed: true };
          return {
            document,
            rows: [document],
            ids: [`${version}`],
            notes: [],
            table: () => `version ${version} stays\n`,
          };
        }),
      ),
    );
}

/** @throws {MonctlError} MONCTL_USAGE if the string is not a version number */
export function parseVersion(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new MonctlError("MONCTL_USAGE", `expected the number of a version, got "${text}"`, {
    hint: "see: monctl config history",
  });
}

async function change(context: Context, flags: ChangeFlags, send: Send): Promise<number> {
  const { comment = "", confirmWithin, base, dryRun = false } = flags;
  const confirmWithinMs = BigInt(
    confirmWithin === undefined ? 0 : parseDuration(confirmWithin, "--confirm-within"),
  );
  const baseVersion = base === undefined ? undefined : parseVersion(base);
  const broker = await context.broker();
  const seen = await broker.admin.getConfig({}, broker.call);
  const options = { comment, confirmWithinMs, dryRun, baseVersion: baseVersion ?? seen.version };
  const { outcome } = await send(broker, options, seen).catch(withLines);
  await showOnce(context, async () => outcomeView(outcome!, context.now()));
  return outcome?.rollback === undefined && outcome?.brokers.every(isWell(outcome)) ? 0 : 1;
}

/** A change succeeds if every broker that responded has the new version. The others catch up later. */
function isWell({ version }: ConfigOutcome): (broker: ConfigOutcome["brokers"][number]) => boolean {
  return (broker) => !broker.hasResponded || broker.version >= (version?.version ?? 0);
}

/** Rethrows an error with its message split into lines: a rejected change has one for each problem or conflicting key. */
function withLines(reason: unknown): never {
  const error = MonctlError.from(reason);
  const lines = error.message.split("\n").map((line) => line.trim());
  if (lines.length === 1) throw error;
  const isList = error.code === "MONCTL_USAGE";
  const [message, details] = isList ? ["nothing was changed:", lines] : [lines[0]!, lines.slice(1)];
  throw new MonctlError(error.code, message, { details, cause: reason });
}

function settingsFrom(assignments: readonly string[]): Record<string, string> {
  const settings = new Map<string, string>();
  for (const [index, assignment] of assignments.entries()) {
    const at = assignment.indexOf("=");
    // The error does not quote the argument, because it may be a secret that was meant as a value.
    if (at < 1)
      throw new MonctlError(
        "MONCTL_USAGE",
        `argument ${index + 1} has no "=": write key=value, without spaces`,
      );
    const key = assignment.slice(0, at);
    if (settings.has(key)) throw new MonctlError("MONCTL_USAGE", `${key} is given twice`);
    settings.set(key, assignment.slice(at + 1));
  }
  return Object.fromEntries(settings);
}

async function settingsIn(file: string, { output }: Context): Promise<Record<string, string>> {
  const text = await readTextFile(file, file);
  const [{ brokerSchema }, { homeOf, settingsOfFile }] = await Promise.all([
    import("@mon/config"),
    import("@mon/config/versions"),
  ]);
  try {
    const { settings, otherKeys } = settingsOfFile(
      brokerSchema,
      { path: file, text },
      (key) => homeOf(key) === "cluster",
    );
    if (otherKeys.length > 0)
      output.note(
        `skipped, because they are local to each broker or belong to the ring: ${otherKeys.join(", ")}`,
      );
    return { ...settings };
  } catch (cause) {
    if (!(cause instanceof ConfigError)) throw cause;
    const [message, ...details] = cause.message.split("\n");
    throw new MonctlError("MONCTL_USAGE", message!, { details, cause });
  }
}
