import { setTimeout as delay } from "node:timers/promises";
import { type HostScan, ScanState } from "@mon/proto";
import type { Command } from "commander";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples, gather } from "../help.ts";
import { enumWord, jsonInteger } from "../json.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatAge, formatDuration } from "../time.ts";
import type { View } from "../view.ts";

interface ScanOptions {
  exclude?: string[];
  port?: string;
  rate?: string;
  allowLarge?: boolean;
  detach?: boolean;
}

/** How often the broker is polled for progress. */
const pollMs = 500;

/** Adds `hosts scan`: scans address ranges for agents. */
export function addHostScan(hosts: Command, choose: Choose): void {
  hosts
    .command("scan")
    .summary("scan addresses for agents")
    .description(
      "Makes a broker scan for listening agents (mon-agent --listen), and shows its progress. Stopping this command does not stop the scan. " +
        "Shows which hosts were refused, and why. Only one scan of the same ranges runs at a time. Exits 1 when it did not reach all addresses.",
    )
    .argument("<ranges...>", "such as 10.0.0.0/16, or addresses")
    .option("--exclude <range>", "addresses to skip; may be repeated", gather)
    .option("--port <port>", "where agents listen (default: 7410)")
    .option("--rate <probes>", "maximum probes per second (default: as the broker is configured)")
    .option("--allow-large", "allow more than 65,536 addresses")
    .option("--detach", "do not wait for the end")
    .addHelpText(
      "after",
      examples(
        "monctl hosts scan 10.0.0.0/16",
        "monctl hosts scan 10.1.0.0/24 10.2.0.0/24 --exclude 10.1.0.1 --rate 100",
        "monctl hosts scan 10.0.0.0/16 --json | jq .rejected",
      ),
    )
    .action((ranges: string[], options: ScanOptions) =>
      choose(commonFormats, async (context) => {
        const { hosts, call } = await context.broker();
        const { exclude: excludes = [], allowLarge = false } = options;
        const port = countOf("--port", options.port, 65_535);
        const probesPerSecond = countOf("--rate", options.rate, 1_000_000);
        const request = { ranges, excludes, port, probesPerSecond, allowLarge };
        const { scan } = await hosts.startScan(request, call);
        const last = options.detach === true ? scan! : await followed(context, scan!);
        await showOnce(context, async () => scanView(last));
        return last.state === ScanState.CANCELLED || last.state === ScanState.FAILED ? 1 : 0;
      }),
    );
}

/** Adds `hosts scans`: lists running and recent scans, or cancels one. */
export function addHostScans(hosts: Command, choose: Choose): void {
  hosts
    .command("scans")
    .summary("list running and recent scans, or cancel one")
    .description(
      "Lists the scans of all brokers, the newest first, or cancels one. Hosts that it has found are kept.",
    )
    .option("--cancel <scan>", "cancel this scan")
    .addHelpText("after", examples("monctl hosts scans", "monctl hosts scans --cancel mon-1/1f0c2a9e"))
    .action((options: { cancel?: string }) =>
      choose(commonFormats, async (context) => {
        const { hosts, call } = await context.broker();
        if (options.cancel !== undefined) await hosts.cancelScan({ scanId: options.cancel }, call);
        const { scans } = await hosts.listScans({}, call);
        return await showOnce(context, async () => scansView(scans, context.now()));
      }),
    );
}

/** Shows the progress of a scan until it ends, and returns its final status. */
async function followed(context: Context, first: HostScan): Promise<HostScan> {
  const { output, stop, now } = context;
  let scan = first;
  try {
    while (scan.state === ScanState.SCANNING) {
      output.progress(progressText(scan), now());
      await delay(pollMs, undefined, { signal: stop });
      const { hosts, call } = await context.broker();
      const { scans } = await hosts.listScans({}, call);
      const next = scans.find(({ scanId }) => scanId === first.scanId);
      if (next === undefined)
        throw new MonctlError(
          "MONCTL_UNREACHABLE",
          `${first.brokerId}, which did the scan, does not answer any more`,
          {
            hint: "start the scan again",
          },
        );
      scan = next;
    }
  } finally {
    output.endProgress();
  }
  return scan;
}

function progressText({ looked, addresses, accepted, remainingMs }: HostScan): string {
  const left = remainingMs === 0n ? "" : `, ${formatDuration(Number(remainingMs))} left`;
  return `scanned ${looked} of ${addresses} addresses, ${accepted} agents${left}`;
}

function scanView(scan: HostScan): View {
  const { state, accepted, looked, addresses, tookMs, rejected, problem } = scan;
  const document = scanDocument(scan);
  return {
    document,
    rows: [document],
    ids: [printable(scan.scanId)],
    notes: problem === "" ? [] : [printable(problem)],
    table: ({ headers, style }) => {
      const how = state === ScanState.SCANNING ? "under way" : enumWord(ScanState, state);
      const sentence = `${printable(scan.scanId)} is ${how}: ${accepted} agents at ${looked} of ${addresses} addresses, in ${formatDuration(Number(tookMs))}\n`;
      const table = formatTable(
        [{ title: "REJECTED" }, { title: "WHY" }],
        rejected.map(({ address, reason }) => [printable(address), printable(reason)]),
        { headers, styleHeader: (line) => style("dim", line) },
      );
      return table === "" ? sentence : `${sentence}\n${table}`;
    },
  };
}

function scansView(scans: readonly HostScan[], nowMs: number): View {
  const rows = scans.map(scanDocument);
  return {
    document: { scans: rows },
    rows,
    ids: scans.map(({ scanId }) => printable(scanId)),
    notes: scans.length === 0 ? ["there were no scans since the brokers started"] : [],
    table: ({ headers, style }) =>
      formatTable(
        [
          ...["SCAN", "RANGES", "STATE", "BEGUN"].map((title) => ({ title })),
          ...["SCANNED", "AGENTS", "REJECTED"].map((title) => ({ title, align: "right" as const })),
        ],
        scans.map((scan) => [
          printable(scan.scanId),
          printable(scan.ranges.slice(0, 3).join(" ") + (scan.ranges.length > 3 ? " …" : "")),
          enumWord(ScanState, scan.state),
          formatAge(Number(scan.startedAtMs), nowMs),
          `${scan.looked} of ${scan.addresses}`,
          String(scan.accepted),
          String(scan.incompatible + scan.foreign + scan.notAgents),
        ]),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}

function scanDocument(scan: HostScan) {
  return {
    scan: scan.scanId,
    broker: scan.brokerId,
    ranges: scan.ranges,
    state: enumWord(ScanState, scan.state),
    startedAtMs: jsonInteger(scan.startedAtMs),
    tookMs: jsonInteger(scan.tookMs),
    remainingMs: scan.remainingMs === 0n ? null : jsonInteger(scan.remainingMs),
    addresses: jsonInteger(scan.addresses),
    looked: jsonInteger(scan.looked),
    skipped: jsonInteger(scan.skipped),
    accepted: jsonInteger(scan.accepted),
    incompatible: jsonInteger(scan.incompatible),
    foreign: jsonInteger(scan.foreign),
    notAgents: jsonInteger(scan.notAgents),
    rejected: scan.rejected.map(({ address, reason }) => ({ address, reason })),
    problem: scan.problem || null,
  };
}

/** Parses a flag's value as a positive integer. Returns 0 if the flag is absent. */
function countOf(flag: string, text: string | undefined, max: number): number {
  if (text === undefined) return 0;
  const count = Number(text);
  if (/^\d+$/.test(text) && count >= 1 && count <= max) return count;
  throw new MonctlError(
    "MONCTL_USAGE",
    `expected ${flag} to be a whole number from 1 to ${max}, got "${text}"`,
  );
}
