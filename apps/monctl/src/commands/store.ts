import type { CleanStoreResponse } from "@mon/proto";
import type { Command } from "commander";
import { eachMessageWithin } from "../broker.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples } from "../help.ts";
import { jsonInteger } from "../json.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatDuration } from "../time.ts";
import { formatBytes } from "../units.ts";
import type { View } from "../view.ts";
import { addLosses } from "./store-losses.ts";
import { addApplyRetention } from "./store-retention.ts";
import { addVerify } from "./store-verify.ts";

interface CleanFlags {
  readonly dryRun?: boolean;
  readonly purgeMemory?: boolean;
}

/** Adds `store` and its subcommands. */
export function addStore(program: Command, choose: Choose): void {
  const store = program
    .command("store")
    .summary("verify or clean a store, handle losses, apply a retention")
    .description(
      "Verifies or cleans a broker's store, lists or accepts its losses, or applies a shorter retention without waiting for its grace period.",
    )
    .addHelpText(
      "after",
      examples(
        "monctl store verify",
        "monctl store clean --dry-run",
        "monctl store apply-retention --dry-run",
      ),
    );
  addVerify(store, choose);
  addLosses(store, choose);
  addApplyRetention(store, choose);
  store
    .command("clean")
    .summary("remove from Redis what expiry has missed")
    .description(
      "Removes from Redis what expiry has missed, repairs the index, and forgets hosts without data. Brokers also do this " +
        "every store.redis.cleanIntervalMs. It runs slowly, to leave the servers time for other work.",
    )
    .option("--dry-run", "say what would be done, and change nothing")
    .option("--purge-memory", "make each server return free memory to the operating system afterwards")
    .addHelpText(
      "after",
      examples("monctl store clean --dry-run", "monctl store clean --purge-memory --json | jq .keysRemoved"),
    )
    .action((flags: CleanFlags) => choose(commonFormats, (context) => clean(context, flags)));
}

async function clean(context: Context, flags: CleanFlags): Promise<number> {
  const { settings, output, stop } = context;
  const { dryRun = false, purgeMemory = false } = flags;
  const broker = await context.broker();
  const messages = eachMessageWithin(settings.timeoutMs, (silence) =>
    broker.admin.cleanStore({ dryRun, purgeMemory }, { signal: AbortSignal.any([silence, stop]) }),
  );
  let last: CleanStoreResponse | undefined;
  try {
    for await (const message of messages) {
      last = message;
      const { keys, keysTotal, keysRemoved } = message;
      output.progress(
        `${keys} of at most ${keysTotal} keys looked at, ${keysRemoved} removed`,
        context.now(),
      );
    }
  } finally {
    output.endProgress();
  }
  if (last?.isDone !== true)
    throw new MonctlError("MONCTL_FAILURE", "the answer was cut off before the cleaning had ended");
  const result = last;
  return await showOnce(context, async () => cleanView(result, dryRun));
}

function cleanView(result: CleanStoreResponse, isDry: boolean): View {
  const document = {
    dryRun: isDry,
    keys: jsonInteger(result.keys),
    keysRemoved: jsonInteger(result.keysRemoved),
    expiriesSet: jsonInteger(result.expiriesSet),
    blocksRemoved: jsonInteger(result.blocksRemoved),
    seriesRemoved: jsonInteger(result.seriesRemoved),
    hostsRemoved: jsonInteger(result.hostsRemoved),
    hostsFound: jsonInteger(result.hostsFound),
    elapsedMs: jsonInteger(result.elapsedMs),
    servers: result.servers.map(({ name, bytes, fragmentation }) => ({
      name,
      fragmentation,
      bytes: jsonInteger(bytes),
    })),
  };
  const would = isDry ? "would be " : "";
  const rows = [
    ["keys looked at", String(result.keys)],
    [`keys ${would}removed`, String(result.keysRemoved)],
    [`expiries ${would}set`, String(result.expiriesSet)],
    [`blocks ${would}taken out of indexes`, String(result.blocksRemoved)],
    [`series ${would}forgotten`, String(result.seriesRemoved)],
    [`hosts ${would}forgotten`, String(result.hostsRemoved)],
    [`hosts ${would}made known again`, String(result.hostsFound)],
    ["time", formatDuration(Number(result.elapsedMs))],
    ...result.servers.map(({ name, bytes, fragmentation }) => [
      printable(name),
      `${formatBytes(Number(bytes))}, fragmentation ${fragmentation.toFixed(2)}`,
    ]),
  ];
  return {
    document,
    rows: [document],
    ids: [],
    notes: [],
    table: ({ headers, style }) =>
      formatTable([{ title: "WHAT" }, { title: "VALUE" }], rows, {
        headers,
        styleHeader: (line) => style("dim", line),
      }),
  };
}
