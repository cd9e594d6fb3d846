import type { ForcedBroker, HostAlarm } from "@mon/proto";
import type { Command } from "commander";
import { type Choose, commonFormats, showOnce } from "../context.ts";
import { examples } from "../help.ts";
import { jsonInteger } from "../json.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import type { View } from "../view.ts";

/** Adds `hosts force`, which marks failing hosts down without waiting for the doubts of brokers to end. */
export function addHostForce(hosts: Command, choose: Choose): void {
  hosts
    .command("force")
    .summary("mark failing hosts down now")
    .description(
      "While its own network may be the cause, a broker leaves failing hosts suspect, for up to hosts.doubtTimeoutMs. If you know that they are " +
        "down, this command marks them down on all brokers, along with any that fail in the next two minutes. Exits 1 when a broker does not answer.",
    )
    .addHelpText("after", examples("monctl hosts force", "monctl hosts force --json | jq .hostsDown"))
    .action(() =>
      choose(commonFormats, async (context) => {
        const { hosts, call } = await context.broker();
        const { brokers } = await hosts.forceDown({}, call);
        await showOnce(context, async () => forcedView(brokers));
        return brokers.some(({ problem }) => problem !== "") ? 1 : 0;
      }),
    );
}

function forcedView(brokers: readonly ForcedBroker[]): View {
  const rows = brokers.map(forcedDocument);
  const hostsDown = brokers.reduce((sum, broker) => sum + broker.hostsDown, 0n);
  const silent = brokers.filter(({ problem }) => problem !== "");
  return {
    document: { hostsDown: jsonInteger(hostsDown), brokers: rows },
    rows,
    ids: brokers.map(({ brokerId }) => printable(brokerId)),
    notes: silent.map(
      ({ brokerId, problem }) =>
        `${printable(brokerId)} did not answer, so its failing hosts may still be suspect: ${printable(problem)}`,
    ),
    table: ({ headers, style }) => {
      const went = hostsDown === 1n ? "1 host has" : `${hostsDown} hosts have`;
      const table = formatTable(
        [{ title: "BROKER" }, { title: "HELD BACK AT" }, { title: "DOWN NOW", align: "right" }],
        brokers.map(({ brokerId, alarm, hostsDown: down, problem }) => [
          printable(brokerId),
          alarm === undefined ? "-" : `${alarm.failing} of ${alarm.watched} hosts`,
          problem === "" ? String(down) : "no answer",
        ]),
        { headers, styleHeader: (line) => style("dim", line) },
      );
      return `${went} gone down; any others that fail in the next two minutes go down too.\n\n${table}`;
    },
  };
}

function forcedDocument({ brokerId, alarm, hostsDown, problem }: ForcedBroker) {
  return {
    broker: brokerId,
    alarm: alarm === undefined ? null : alarmDocument(alarm),
    hostsDown: jsonInteger(hostsDown),
    problem: problem || null,
  };
}

function alarmDocument({ sinceMs, failing, watched, endsAtMs }: HostAlarm) {
  return {
    sinceMs: jsonInteger(sinceMs),
    failing: jsonInteger(failing),
    watched: jsonInteger(watched),
    endsAtMs: endsAtMs === 0n ? null : jsonInteger(endsAtMs),
  };
}
