import {
  type GetScalingResponse,
  type ListScalingDecisionsResponse,
  type ScalingAction,
  type ScalingDecision,
  ScalingPause,
} from "@mon/proto";
import { Argument, type Command } from "commander";
import { type Choose, commonFormats, showOnce, showRepeatedly } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples, watchOption } from "../help.ts";
import { jsonInteger } from "../json.ts";
import type { Style } from "../output.ts";
import { whyOf } from "../scaling-reasons.ts";
import { type Column, formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatAge, formatInstant } from "../time.ts";
import { formatNumber, formatValue } from "../units.ts";
import type { View } from "../view.ts";
import { addSimulate } from "./scale-simulate.ts";

/** The values of the argument of `scale pause`. */
const pauses = { in: ScalingPause.IN, out: ScalingPause.OUT, all: ScalingPause.ALL } as const;

/** Adds `scale status`, `set`, `pause`, `resume`, `history` and `simulate`. */
export function addScale(program: Command, choose: Choose): void {
  const scale = program
    .command("scale")
    .summary("how many brokers there are, and why; set the number, or pause scaling")
    .description(
      "Shows how the cluster adds and removes brokers, sets their number, and simulates decisions.",
    )
    .addHelpText(
      "after",
      examples(
        "monctl scale",
        "monctl scale set 5",
        "monctl scale pause in",
        "monctl scale simulate --cpu 90%",
      ),
    );
  scale
    .command("status", { isDefault: true })
    .summary("how many brokers there are, their load, and the last decision")
    .description(
      "Shows the load of each broker, the last new decision with its reasons, and actions under way.",
    )
    .addOption(watchOption())
    .addHelpText("after", examples("monctl scale status", "monctl scale status --watch=5s"))
    .action((options: { watch?: string }) =>
      choose(commonFormats, (context) => {
        const fetch = async (): Promise<View> => {
          const { scaling, call } = await context.broker();
          return statusView(await scaling.getScaling({}, call), context.now());
        };
        return options.watch === undefined
          ? showOnce(context, fetch)
          : showRepeatedly(context, options.watch, fetch);
      }),
    );
  scale
    .command("set")
    .summary("set the number of brokers by hand")
    .description(
      "Sets the number of brokers, whatever their load; auto lets the load decide again. Follow it with " +
        "scale status --watch.",
    )
    .argument("<brokers>", "how many, or auto")
    .addHelpText("after", examples("monctl scale set 5", "monctl scale set auto"))
    .action((text: string) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const brokers = brokersOf(text);
          const { scaling, call } = await context.broker();
          await scaling.setBrokers({ brokers }, call);
          return outcomeView({ brokers: brokers || "auto" }, `brokers: ${brokers || "as the load asks for"}`);
        }),
      ),
    );
  scale
    .command("pause")
    .summary("pause scaling")
    .description("Pauses scaling until scale resume. Actions under way are finished.")
    .addArgument(
      new Argument("[direction]", "in: none is removed; out: none is added; all: neither")
        .choices(Object.keys(pauses))
        .default("all"),
    )
    .addHelpText("after", examples("monctl scale pause", "monctl scale pause in"))
    .action((direction: keyof typeof pauses) => pause(choose, direction));
  scale
    .command("resume")
    .summary("resume scaling")
    .description("Lets the cluster add and remove brokers again.")
    .addHelpText("after", examples("monctl scale resume"))
    .action(() => pause(choose, undefined));
  scale
    .command("history")
    .summary("what was decided and done, and why")
    .description(
      "Lists the last new decisions, and the brokers that were added and removed; the newest first.",
    )
    .option("--limit <count>", "maximum number of each, up to 1000", "20")
    .addHelpText("after", examples("monctl scale history", "monctl scale history --limit 100 --json"))
    .action((options: { limit: string }) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const { scaling, call } = await context.broker();
          const limit = countOf(options.limit, "--limit");
          return historyView(await scaling.listScalingDecisions({ limit }, call));
        }),
      ),
    );
  addSimulate(scale, choose);
}

function pause(choose: Choose, direction: keyof typeof pauses | undefined): void {
  choose(commonFormats, (context) =>
    showOnce(context, async () => {
      const { scaling, call } = await context.broker();
      const wanted = direction === undefined ? ScalingPause.UNSPECIFIED : pauses[direction];
      await scaling.pauseScaling({ pause: wanted }, call);
      return outcomeView({ paused: direction ?? null }, pauseText(wanted));
    }),
  );
}

function brokersOf(text: string): number {
  return text === "auto" ? 0 : countOf(text, "<brokers>");
}

function countOf(text: string, field: string): number {
  if (/^[1-9]\d{0,3}$/.test(text)) return Number(text);
  throw new MonctlError("MONCTL_USAGE", `expected ${field} to be a number from 1 to 9999, got "${text}"`);
}

function pauseText(pause: ScalingPause): string {
  if (pause === ScalingPause.UNSPECIFIED) return "brokers are added and removed";
  if (pause === ScalingPause.ALL) return "paused: no broker is added or removed";
  return `paused: no broker is ${pause === ScalingPause.IN ? "removed" : "added"}`;
}

function outcomeView(document: object, text: string): View {
  return { document, rows: [document], ids: [], notes: [], table: () => `${text}\n` };
}

function statusView(response: GetScalingResponse, nowMs: number): View {
  const { provider, minBrokers, maxBrokers, manual, pause, decision, orphans, problem } = response;
  const loads = response.loads.map(({ nodeId, load }) => ({
    broker: nodeId,
    cpu: load?.cpu ?? null,
    memory: load?.memory ?? null,
    agentConnections: load?.agentConnections ?? null,
    ackP95Ms: load?.ackP95Ms ?? null,
  }));
  const actions = response.actions.map(actionDocument);
  const document = {
    provider: provider || null,
    minBrokers,
    maxBrokers,
    manual: manual || null,
    paused: Object.entries(pauses).find(([, value]) => value === pause)?.[0] ?? null,
    decision: decision === undefined ? null : decisionDocument(decision),
    loads,
    actions,
    orphans,
    problem: problem || null,
  };
  const heads = [
    `${loads.length} brokers; ${wayOf(response)}`,
    ...(pause === ScalingPause.UNSPECIFIED ? [] : [pauseText(pause)]),
    ...(decision === undefined
      ? []
      : [
          `decided ${formatAge(Number(decision.atMs), nowMs)}: ${decision.desired}, ${whyOf(decision.reasons)}`,
        ]),
  ];
  return {
    document,
    rows: loads,
    ids: loads.map(({ broker }) => printable(broker)),
    notes: [
      ...orphans.map((nodeId) => `${printable(nodeId)} runs and is not a member: stop it, or check its log`),
      ...(problem === "" ? [] : [`the scaling provider does not respond: ${printable(problem)}`]),
    ],
    table: (options) =>
      [
        `${heads.join("\n")}\n`,
        ...(decision === undefined ? [] : [signalsTable(decision, options)]),
        loadsTable(loads, options),
        ...(actions.length === 0 ? [] : [actionsTable(actions, options, nowMs)]),
      ].join("\n"),
  };
}

function wayOf({ provider, minBrokers, maxBrokers, manual }: GetScalingResponse): string {
  if (provider === "") return "they are added and removed manually (no scaling.process.directory)";
  const range = `from ${minBrokers} to ${maxBrokers}`;
  return manual === 0
    ? `${range}, as the load asks for, by ${provider}`
    : `${manual} set by hand, by ${provider}`;
}

interface TableOptions {
  readonly headers: boolean;
  readonly style: Style;
}

function table(
  columns: readonly Column[],
  rows: readonly string[][],
  { headers, style }: TableOptions,
): string {
  return formatTable(columns, rows, { headers, styleHeader: (line) => style("dim", line) });
}

const right = (title: string): Column => ({ title, align: "right" });

function signalsTable({ proposals }: ScalingDecision, options: TableOptions): string {
  const columns = [{ title: "SIGNAL" }, right("VALUE"), right("TARGET"), right("MISSING"), right("BROKERS")];
  const rows = proposals.map(({ signal, value, target, missing, brokers }) => [
    printable(signal),
    value === undefined ? "-" : formatSignal(signal, value),
    formatSignal(signal, target),
    `${missing}`,
    brokers === undefined ? "-" : `${brokers}`,
  ]);
  return table(columns, rows, options);
}

function formatSignal(signal: string, value: number): string {
  if (signal === "cpu" || signal === "memory") return formatValue(value, "ratio");
  return signal === "ackP95Ms" ? formatValue(value / 1_000, "seconds") : formatNumber(value);
}

interface LoadDocument {
  readonly broker: string;
  readonly cpu: number | null;
  readonly memory: number | null;
  readonly agentConnections: number | null;
  readonly ackP95Ms: number | null;
}

function loadsTable(loads: readonly LoadDocument[], options: TableOptions): string {
  const columns = [{ title: "BROKER" }, right("CPU"), right("MEMORY"), right("AGENTS"), right("ACK P95")];
  const signals = ["cpu", "memory", "agentConnections", "ackP95Ms"] as const;
  const rows = loads.map((load) => [
    printable(load.broker),
    ...signals.map((signal) => (load[signal] === null ? "-" : formatSignal(signal, load[signal]))),
  ]);
  return table(columns, rows, options);
}

type ActionDocument = ReturnType<typeof actionDocument>;

function actionsTable(actions: readonly ActionDocument[], options: TableOptions, nowMs: number): string {
  const columns = ["BROKER", "WHAT", "STATE", "SINCE", "PROBLEM"].map((title) => ({ title }));
  const rows = actions.map(({ broker, isRemoval, state, sinceMs, failure }) => [
    printable(broker),
    isRemoval ? "remove" : "add",
    printable(state),
    formatAge(Number(sinceMs), nowMs),
    failure === null ? "-" : printable(failure),
  ]);
  return table(columns, rows, options);
}

function historyView({ decisions, actions }: ListScalingDecisionsResponse): View {
  const made = decisions.map(decisionDocument);
  const done = actions.map(actionDocument);
  return {
    document: { decisions: made, actions: done },
    rows: made,
    ids: made.map(({ atMs }) => `${atMs}`),
    notes: made.length === 0 ? ["nothing was decided yet"] : [],
    table: (options) => {
      const decided = table(
        [{ title: "WHEN" }, right("BROKERS"), right("WANTED"), right("DECIDED"), { title: "WHY" }],
        made.map(({ atMs, current, wanted, desired, reasons }) => [
          formatInstant(Number(atMs)),
          ...[current, wanted, desired].map(String),
          whyOf(reasons),
        ]),
        options,
      );
      const moved = table(
        ["BEGUN", "BROKER", "WHAT", "STATE", "PROBLEM"].map((title) => ({ title })),
        done.map(({ begunMs, broker, isRemoval, state, failure }) => [
          formatInstant(Number(begunMs)),
          printable(broker),
          isRemoval ? "remove" : "add",
          printable(state),
          failure === null ? "-" : printable(failure),
        ]),
        options,
      );
      return [decided, moved].filter((text) => text !== "").join("\n");
    },
  };
}

function decisionDocument(decision: ScalingDecision) {
  const { atMs, current, desired, wanted, replicationFactor, voters, proposals, reasons } = decision;
  return {
    atMs: jsonInteger(atMs),
    current,
    wanted,
    desired,
    reasons,
    replicationFactor,
    voters,
    signals: proposals.map(({ signal, value, target, missing, brokers }) => ({
      signal,
      value: value ?? null,
      target,
      missing,
      brokers: brokers ?? null,
    })),
  };
}

function actionDocument({ nodeId, isRemoval, state, sinceMs, begunMs, attempts, failure }: ScalingAction) {
  return {
    broker: nodeId,
    isRemoval,
    state,
    begunMs: jsonInteger(begunMs),
    sinceMs: jsonInteger(sinceMs),
    attempts,
    failure: failure || null,
  };
}
