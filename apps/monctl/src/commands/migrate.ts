import { setTimeout as delay } from "node:timers/promises";
import { MigrationPhase, type MigrationStatus } from "@mon/proto";
import { type Command, Option } from "commander";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples } from "../help.ts";
import { enumWord, jsonInteger } from "../json.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatDuration, formatInstant } from "../time.ts";
import { formatBytes } from "../units.ts";
import type { View } from "../view.ts";

interface StartOptions {
  to: string;
  layout?: string;
  hashTags?: boolean;
  rate?: string;
  oldestFirst?: boolean;
  detach?: boolean;
}

/** How often the broker is polled for progress. */
const pollMs = 500;

/** Adds `migrate`, `migrate status` and `migrate cancel`. */
export function addMigrate(program: Command, choose: Choose): void {
  const migrate = program
    .command("migrate")
    .summary("move a broker's store to another one, while it is in use")
    .description("Moves what a broker has stored to another store, while reports keep arriving.")
    .addHelpText(
      "after",
      examples(
        "monctl migrate --to redis://127.0.0.1:6379",
        "monctl migrate --to /etc/mon/broker-new.yaml --rate 20MB/s",
        "monctl migrate status",
        "monctl migrate cancel",
        "monctl migrate start --help",
      ),
    );
  addStart(migrate, choose);
  addStatus(migrate, choose);
  addCancel(migrate, choose);
}

function addStart(migrate: Command, choose: Choose): void {
  migrate
    .command("start", { isDefault: true })
    .summary("start or continue a move, and follow it")
    .description(
      "The broker writes to both stores, copies existing data, compares everything, and switches to the new store. Stopping " +
        "this command does not stop the move. Exits 1 when the move was cancelled or has failed. Afterwards change the " +
        "broker's configuration as the output shows.",
    )
    .requiredOption(
      "--to <store>",
      "redis://host:port/database, level for the broker's own directory, or the path, on the broker's machine, of a " +
        "configuration file with that store",
    )
    .addOption(
      new Option(
        "--layout <layout>",
        "layout of the Redis that --to names by URL (default: as the broker is configured)",
      ).choices(["packed", "plain"]),
    )
    .option(
      "--hash-tags",
      "with --layout plain: put host ids in braces (default: as the broker is configured)",
    )
    .option("--no-hash-tags", "with --layout plain: keys without braces, such as monitor:hosts:web-1")
    .option("--rate <bytes>", "maximum copy rate, such as 20MB/s (default: no limit)")
    .option("--oldest-first", "copy the oldest data first (default: the newest)")
    .option("--detach", "do not wait for the end")
    .addHelpText(
      "after",
      examples(
        "monctl migrate --to redis://127.0.0.1:6379",
        "monctl migrate --to redis://127.0.0.1:6379/1 --layout plain",
        "monctl migrate --to redis://127.0.0.1:6379/2 --layout plain --no-hash-tags",
        "monctl migrate --to level --rate 5MB/s --detach",
        "monctl migrate --to redis://127.0.0.1:6379 --json",
      ),
    )
    .action((options: StartOptions) =>
      choose(commonFormats, async (context) => {
        const to = targetOf(options);
        const { admin, call } = await context.broker();
        const { migration } = await admin.startMigration(
          {
            to,
            bytesPerSecondMax: BigInt(options.rate === undefined ? 0 : parseRate(options.rate)),
            oldestFirst: options.oldestFirst ?? false,
          },
          call,
        );
        const last = options.detach === true ? migration! : await followed(context, migration!);
        await showOnce(context, async () => migrationView(last));
        return hasFailed(last) ? 1 : 0;
      }),
    );
}

function targetOf({ to, layout, hashTags }: StartOptions): string {
  if (hashTags !== undefined && layout !== "plain")
    throw new MonctlError(
      "MONCTL_USAGE",
      `--${hashTags ? "" : "no-"}hash-tags needs --layout plain: in a file, set store.redis.hashTags`,
    );
  if (layout === undefined) return to;
  if (/^rediss?:\/\//i.test(to))
    return `${to}?layout=${layout}${hashTags === undefined ? "" : `&hashTags=${hashTags}`}`;
  throw new MonctlError(
    "MONCTL_USAGE",
    `--layout needs a redis:// URL in --to, got ${to}: in a file, set store.redis.layout`,
  );
}

function addStatus(migrate: Command, choose: Choose): void {
  migrate
    .command("status")
    .summary("progress of a move")
    .description(
      "Shows the progress of a move, or the result of the last one. Exits 3 when there was none since the broker started.",
    )
    .option("--follow", "follow it to the end; exits 1 when it was cancelled or has failed")
    .addHelpText("after", examples("monctl migrate status", "monctl migrate status --follow"))
    .action((options: { follow?: boolean }) =>
      choose(commonFormats, async (context) => {
        const { admin, call } = await context.broker();
        const { migration } = await admin.getMigration({}, call);
        const last = options.follow === true ? await followed(context, migration!) : migration!;
        await showOnce(context, async () => migrationView(last));
        return options.follow === true && hasFailed(last) ? 1 : 0;
      }),
    );
}

function addCancel(migrate: Command, choose: Choose): void {
  migrate
    .command("cancel")
    .summary("cancel a move")
    .description(
      "Cancels a move: the broker keeps its present store. The copied data stays in the other one.",
    )
    .addHelpText("after", examples("monctl migrate cancel"))
    .action(() =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const { admin, call } = await context.broker();
          const { migration } = await admin.cancelMigration({}, call);
          return migrationView(migration!);
        }),
      ),
    );
}

/** Shows the progress of a migration until it ends, and returns its final status. */
async function followed(context: Context, first: MigrationStatus): Promise<MigrationStatus> {
  const { output, stop, now } = context;
  let status = first;
  try {
    while (status.phase === MigrationPhase.COPYING || status.phase === MigrationPhase.VERIFYING) {
      output.progress(progressText(status), now());
      await delay(pollMs, undefined, { signal: stop });
      const { admin, call } = await context.broker();
      status = (await admin.getMigration({}, call)).migration!;
    }
  } finally {
    output.endProgress();
  }
  return status;
}

function hasFailed({ phase }: MigrationStatus): boolean {
  return phase === MigrationPhase.CANCELLED || phase === MigrationPhase.FAILED;
}

function progressText(status: MigrationStatus): string {
  const { phase, partitions, partitionsDone, bytes, bytesPerSecond, remainingMs, problem } = status;
  const left = remainingMs === 0n ? "" : `, ${formatDuration(Number(remainingMs))} left`;
  const rate = phase === MigrationPhase.COPYING ? `, ${formatBytes(bytesPerSecond)}/s` : "";
  const waits = problem === "" ? "" : `, waiting: ${printable(problem)}`;
  return `${enumWord(MigrationPhase, phase)} ${partitionsDone} of ${partitions} partitions, ${formatBytes(Number(bytes))}${rate}${left}${waits}`;
}

function migrationView(status: MigrationStatus): View {
  const document = {
    phase: enumWord(MigrationPhase, status.phase),
    from: status.from,
    to: status.to,
    startedAtMs: jsonInteger(status.startedAtMs),
    switchedAtMs: status.switchedAtMs === 0n ? null : jsonInteger(status.switchedAtMs),
    partitions: jsonInteger(status.partitions),
    partitionsDone: jsonInteger(status.partitionsDone),
    fragments: jsonInteger(status.fragments),
    bytes: jsonInteger(status.bytes),
    bytesPerSecond: status.bytesPerSecond,
    bytesPerSecondMax: status.bytesPerSecondMax === 0n ? null : jsonInteger(status.bytesPerSecondMax),
    remainingMs: status.remainingMs === 0n ? null : jsonInteger(status.remainingMs),
    samplesVerified: jsonInteger(status.samplesVerified),
    repaired: jsonInteger(status.repaired),
    backlogBytes: jsonInteger(status.backlogBytes),
    problem: status.problem || null,
    damage: status.damage,
    config: status.config || null,
  };
  const rows: string[][] = [
    ["phase", document.phase],
    ["from", printable(status.from)],
    ["to", printable(status.to)],
    ["begun", formatInstant(Number(status.startedAtMs))],
    ...(status.switchedAtMs === 0n ? [] : [["switched", formatInstant(Number(status.switchedAtMs))]]),
    ["partitions", `${status.partitionsDone} of ${status.partitions}`],
    ["copied", `${status.fragments} reports, ${formatBytes(Number(status.bytes))}`],
    ["compared", `${status.samplesVerified} samples are in both`],
    ["repaired", `${status.repaired} partitions`],
    ...(status.phase === MigrationPhase.COPYING
      ? [["speed", `${formatBytes(status.bytesPerSecond)}/s`]]
      : []),
    ...(status.remainingMs === 0n ? [] : [["left", formatDuration(Number(status.remainingMs))]]),
  ];
  return {
    document,
    rows: [document],
    ids: [document.phase],
    notes: [
      ...(status.problem === "" ? [] : [printable(status.problem)]),
      ...status.damage.map(printable),
      ...(status.config === ""
        ? []
        : [`put this into the broker's configuration:\n${printableLines(status.config)}`]),
    ],
    table: () =>
      formatTable([{ title: "" }, { title: "" }], rows, { headers: false, styleHeader: (line) => line }),
  };
}

function printableLines(text: string): string {
  return text.trimEnd().split("\n").map(printable).join("\n");
}

const multiples: Readonly<Record<string, number>> = {
  "": 1,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
};

/** Parses a rate such as `20MB/s`, `5MiB` or `500000` into bytes per second. @throws {MonctlError} MONCTL_USAGE */
function parseRate(text: string): number {
  const [, digits, prefix = ""] = /^(\d+(?:\.\d+)?)\s?([kMG]|[KMG]i)?B?(?:\/s)?$/.exec(text) ?? [];
  const bytes = Math.round(Number(digits) * multiples[prefix]!);
  if (bytes >= 1) return bytes;
  throw new MonctlError("MONCTL_USAGE", `expected --rate as 20MB/s, got "${text}"`);
}
