import {
  type CheckPoint,
  CheckStatus,
  type GetHostResponse,
  type HostCheck,
  type HostMaintenance,
  HostSource,
  HostState,
  type HostTransition,
  type WatchedHost,
} from "@mon/proto";
import type { Command } from "commander";
import { type Choose, commonFormats, showOnce, showRepeatedly } from "../context.ts";
import { examples, watchOption } from "../help.ts";
import { enumWord, jsonInteger } from "../json.ts";
import type { Style } from "../output.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatAge, formatDuration, formatInstant } from "../time.ts";
import { formatNumber } from "../units.ts";
import type { View } from "../view.ts";
import { transitionDocument } from "./host-watch.ts";

/** Maximum number of state transitions in the table. JSON output has all of them. */
const transitionsMax = 10;

/** Adds `hosts show`: the state, checks and history of one host. */
export function addHostShow(hosts: Command, choose: Choose): void {
  hosts
    .command("show")
    .summary("the state, checks and history of one host")
    .description(
      "Shows a host's state, how it became known, the results of its checks, and its state changes. The strip has a character for each of its last 60 checks, the newest on the right: . passed, ! warned, x failed.",
    )
    .argument("<host>", "its id, or its address in brackets")
    .addOption(watchOption())
    .addHelpText(
      "after",
      examples(
        "monctl hosts show web-1",
        "monctl hosts show '[10.0.0.7:7410]'",
        "monctl hosts show web-1 --json | jq .transitions",
      ),
    )
    .action((key: string, options: { watch?: string }) =>
      choose(commonFormats, (context) => {
        const fetch = async (): Promise<View> => {
          const { hosts, call } = await context.broker();
          return hostView(await hosts.getHost({ key }, call), context.now());
        };
        return options.watch === undefined
          ? showOnce(context, fetch)
          : showRepeatedly(context, options.watch, fetch);
      }),
    );
}

function hostView({ host, checks, transitions }: GetHostResponse, nowMs: number): View {
  const known = host!;
  const document = {
    ...hostDocument(known),
    checks: checks.map(checkDocument),
    transitions: transitions.map(transitionDocument),
  };
  return {
    document,
    rows: [document],
    ids: [printable(known.key)],
    notes: [],
    table: ({ headers, style }) =>
      [
        `${sentence(known, nowMs, style)}\n`,
        formatTable([{ title: "" }, { title: "" }], facts(known, nowMs), { headers: false }),
        checksTable(checks, nowMs, headers, style),
        transitionsTable(transitions.slice(-transitionsMax), headers, style),
      ]
        .filter((part) => part !== "")
        .join("\n"),
  };
}

function sentence({ key, state, sinceMs, lastTransition }: WatchedHost, nowMs: number, style: Style): string {
  const reason = lastTransition === undefined ? "" : `: ${printable(lastTransition.reason)}`;
  const since = formatDuration(Math.max(0, nowMs - Number(sinceMs)));
  const kind = state === HostState.HEALTHY ? "good" : state === HostState.DOWN ? "bad" : "strong";
  return style(kind, `${printable(key)} is ${enumWord(HostState, state)}, for ${since}${reason}`);
}

function facts(host: WatchedHost, nowMs: number): string[][] {
  const { addresses, labels, sources, maintenance, strip } = host;
  const rows: readonly (readonly [string, string])[] = [
    ["maintenance", maintenance === undefined ? "" : maintenanceText(maintenance)],
    ["last checks", strip.map(stripCharacter).join("")],
    ["last heartbeat", host.lastHeartbeatMs === 0n ? "" : formatAge(Number(host.lastHeartbeatMs), nowMs)],
    ["last report", host.lastReportMs === 0n ? "" : formatAge(Number(host.lastReportMs), nowMs)],
    ["addresses", addresses.map(printable).join(", ")],
    [
      "labels",
      Object.entries(labels)
        .map(([name, value]) => printable(`${name}=${value}`))
        .join(", "),
    ],
    ["agent", printable(host.agentVersion)],
    ["known by", sources.map((source) => enumWord(HostSource, source)).join(", ")],
    ["watched by", printable(host.brokerId)],
  ];
  return rows.filter(([, value]) => value !== "").map((row) => [...row]);
}

function maintenanceText({ untilMs, by, reason }: HostMaintenance): string {
  const until = untilMs === 0n ? "until it is ended" : `until ${formatInstant(Number(untilMs))}`;
  return printable(`${until}, by ${by}${reason === "" ? "" : `: ${reason}`}`);
}

const stripCharacters: Readonly<Record<CheckStatus, string>> = {
  [CheckStatus.UNSPECIFIED]: "?",
  [CheckStatus.PASSING]: ".",
  [CheckStatus.WARNING]: "!",
  [CheckStatus.CRITICAL]: "x",
};

function stripCharacter({ status }: CheckPoint): string {
  return stripCharacters[status] ?? "?";
}

function checksTable(checks: readonly HostCheck[], nowMs: number, headers: boolean, style: Style): string {
  return formatTable(
    ["CHECK", "STATUS", "LAST", "AT", "TOOK", "OUTPUT"].map((title) => ({ title })),
    checks.map(({ checkId, status, lastStatus, lastAtMs, lastDurationMs, output }) => [
      printable(checkId),
      statusWord(status) ?? "not known yet",
      statusWord(lastStatus) ?? "-",
      formatAge(Number(lastAtMs), nowMs),
      lastAtMs === 0n ? "-" : `${formatNumber(lastDurationMs)} ms`,
      printable(output.split("\n", 1)[0]!.slice(0, 80)),
    ]),
    { headers, styleHeader: (line) => style("dim", line) },
  );
}

function transitionsTable(transitions: readonly HostTransition[], headers: boolean, style: Style): string {
  return formatTable(
    ["WHEN", "FROM", "TO", "WHY"].map((title) => ({ title })),
    transitions.map(({ atMs, from, to, reason, evidence }) => [
      formatInstant(Number(atMs)),
      from === HostState.UNSPECIFIED ? "-" : enumWord(HostState, from),
      enumWord(HostState, to),
      printable(`${reason}${evidence === "" ? "" : ` (${evidence.split("\n", 1)[0]!.slice(0, 250)})`}`),
    ]),
    { headers, styleHeader: (line) => style("dim", line) },
  );
}

function hostDocument(host: WatchedHost) {
  const { maintenance } = host;
  return {
    host: host.key,
    state: enumWord(HostState, host.state),
    sinceMs: jsonInteger(host.sinceMs),
    maintenance:
      maintenance === undefined
        ? null
        : {
            untilMs: maintenance.untilMs === 0n ? null : jsonInteger(maintenance.untilMs),
            by: maintenance.by,
            reason: maintenance.reason,
          },
    strip: host.strip.map(({ atMs, status }) => ({ atMs: jsonInteger(atMs), status: statusWord(status) })),
    lastHeartbeatMs: jsonInteger(host.lastHeartbeatMs),
    lastReportMs: jsonInteger(host.lastReportMs),
    addresses: host.addresses,
    labels: host.labels,
    agentVersion: host.agentVersion,
    sources: host.sources.map((source) => enumWord(HostSource, source)),
    broker: host.brokerId,
  };
}

function checkDocument({ checkId, status, lastStatus, lastAtMs, lastDurationMs, output }: HostCheck) {
  return {
    check: checkId,
    /** The check's confirmed status; null until enough results agree. */
    status: statusWord(status),
    lastStatus: statusWord(lastStatus),
    lastAtMs: jsonInteger(lastAtMs),
    lastDurationMs,
    output,
  };
}

function statusWord(status: CheckStatus): string | null {
  return status === CheckStatus.UNSPECIFIED ? null : enumWord(CheckStatus, status);
}
