import type { ScalingDecision } from "@mon/hostmgr/scaling";
import type { Command } from "commander";
import { type Choose, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples, gather } from "../help.ts";
import { readTextFile } from "../named-file.ts";
import { whyOf } from "../scaling-reasons.ts";
import type { LoadPhase } from "../scaling-simulation.ts";
import { formatTable } from "../table.ts";
import { formatDuration, parseDuration } from "../time.ts";
import type { View } from "../view.ts";

interface SimulateOptions {
  readonly brokers: string;
  readonly cpu?: string;
  readonly memory?: string;
  readonly connections?: string;
  readonly ackP95?: string;
  readonly file?: string;
  readonly for: string;
  readonly set?: string[];
}

/** Adds `scale simulate`. */
export function addSimulate(scale: Command, choose: Choose): void {
  scale
    .command("simulate")
    .summary("simulate scaling decisions for a load, without a broker")
    .description(
      "Shows how many brokers a cluster would get under a load, when, and why. The load is given for each initial broker. " +
        "New brokers start instantly, and all brokers share the load evenly. Signals that are not given are near their targets.",
    )
    .option("--brokers <count>", "initial number of brokers", "3")
    .option("--cpu <share>", "CPU usage of each, as 90% or 0.9")
    .option("--memory <share>", "memory usage of each")
    .option("--connections <count>", "connections of agents to each")
    .option("--ack-p95 <duration>", "95th percentile of the acknowledgement latency")
    .option(
      "--file <file>",
      'JSON with loads that follow each other: [{"after": "0s", "cpu": 0.9}, {"after": "20m", "cpu": 0.2}], with memory, ' +
        "connections and ackP95Ms as well",
    )
    .option("--for <duration>", "how much time to simulate", "30m")
    .option("--set <path=value>", "a key of the brokers' configuration; repeatable", gather)
    .addHelpText(
      "after",
      examples(
        "monctl scale simulate --cpu 90%",
        "monctl scale simulate --brokers 6 --cpu 10% --memory 20% --for 2h",
        "monctl scale simulate --file day.json --for 24h --set scaling.maxBrokers=12",
      ),
    )
    .action((options: SimulateOptions) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const phases = options.file === undefined ? [phaseOf(options)] : await phasesIn(options.file);
          // The simulation is imported on demand, because it takes longer to load than all other commands.
          const { simulate } = await import("../scaling-simulation.ts");
          const brokers = numberOf(options.brokers, "--brokers", 1, 1_000);
          const forMs = parseDuration(options.for, "--for");
          return simulationView(simulate({ brokers, phases, forMs, set: options.set ?? [] }));
        }),
      ),
    );
}

function phaseOf({ cpu, memory, connections, ackP95 }: SimulateOptions): LoadPhase {
  return {
    afterMs: 0,
    cpu: cpu === undefined ? undefined : shareOf(cpu, "--cpu"),
    memory: memory === undefined ? undefined : shareOf(memory, "--memory"),
    agentConnections:
      connections === undefined ? undefined : numberOf(connections, "--connections", 0, 1_000_000_000),
    ackP95Ms: ackP95 === undefined ? undefined : parseDuration(ackP95, "--ack-p95"),
  };
}

async function phasesIn(file: string): Promise<LoadPhase[]> {
  const text = await readTextFile("--file", file);
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new MonctlError("MONCTL_USAGE", `--file is not JSON: ${reason}`, { cause });
  }
  if (!Array.isArray(value) || value.length === 0)
    throw new MonctlError("MONCTL_USAGE", "--file has no list of loads");
  return value.map((item: unknown, i) => phaseIn(item, `--file, load ${i + 1}`));
}

function phaseIn(item: unknown, where: string): LoadPhase {
  // `Object` turns any JSON value, even null, into something that can be destructured.
  const { after = "0s", ...signals } = Object(item) as Readonly<Record<string, unknown>>;
  const known = ["cpu", "memory", "connections", "ackP95Ms"];
  for (const [name, value] of Object.entries(signals)) {
    if (known.includes(name) && typeof value === "number" && value >= 0) continue;
    throw new MonctlError(
      "MONCTL_USAGE",
      `expected ${where} to have after, ${known.join(", ")} as numbers, got ${name}: ${JSON.stringify(value)}`,
    );
  }
  const {
    cpu,
    memory,
    connections: agentConnections,
    ackP95Ms,
  } = signals as Record<string, number | undefined>;
  const text = String(after);
  const afterMs = text === "0s" || text === "0" ? 0 : parseDuration(text, `${where}, after`);
  return { afterMs, cpu, memory, agentConnections, ackP95Ms };
}

function shareOf(text: string, field: string): number {
  const [, number, percent] = /^(\d+(?:\.\d+)?)(%?)$/.exec(text) ?? [];
  const share = Number(number) / (percent === "%" ? 100 : 1);
  if (share >= 0 && share <= 1) return share;
  throw new MonctlError("MONCTL_USAGE", `expected ${field} to be a share, as 90% or 0.9, got "${text}"`);
}

function numberOf(text: string, field: string, min: number, max: number): number {
  const number = /^\d{1,10}$/.test(text) ? Number(text) : Number.NaN;
  if (number >= min && number <= max) return number;
  throw new MonctlError("MONCTL_USAGE", `expected ${field} from ${min} to ${max}, got "${text}"`);
}

function simulationView(steps: readonly ScalingDecision[]): View {
  const rows = steps.map(({ atMs: afterMs, current, wanted, desired, reasons }) => ({
    afterMs,
    current,
    wanted,
    desired,
    reasons,
  }));
  return {
    document: { decisions: rows },
    rows,
    ids: rows.map(({ desired }) => `${desired}`),
    notes: [],
    table: ({ headers, style }) =>
      formatTable(
        [
          { title: "AFTER", align: "right" },
          { title: "BROKERS", align: "right" },
          { title: "WANTED", align: "right" },
          { title: "DECIDED", align: "right" },
          { title: "WHY" },
        ],
        rows.map(({ afterMs, current, wanted, desired, reasons }) => [
          formatDuration(afterMs),
          ...[current, wanted, desired].map(String),
          whyOf(reasons),
        ]),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}
