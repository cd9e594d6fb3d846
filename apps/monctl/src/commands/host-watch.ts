import { HostState, type HostTransition } from "@mon/proto";
import type { Command } from "commander";
import { type Choose, type Context, commonFormats } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples } from "../help.ts";
import { enumWord, jsonInteger } from "../json.ts";
import { createStyle } from "../output.ts";
import { printable } from "../text.ts";
import { formatInstant } from "../time.ts";
import { stateOf, stateOption } from "./host-state-option.ts";

/** Adds `hosts watch`: changes of hosts' states as they happen. */
export function addHostWatch(hosts: Command, choose: Choose): void {
  hosts
    .command("watch")
    .summary("follow the state changes of hosts")
    .description(
      "Shows when a host goes down, comes back or changes otherwise, and why, a line each, until Ctrl-C. Changes that it missed are noted on stderr.",
    )
    .argument("[prefix]", "only ids that start with this")
    .addOption(stateOption("only changes to this state; may be repeated"))
    .addHelpText(
      "after",
      examples(
        "monctl hosts watch",
        "monctl hosts watch web- --state down",
        "monctl hosts watch --json | jq .reason",
      ),
    )
    .action((prefix: string | undefined, options: { state?: string[] }) =>
      choose(commonFormats, (context) => watch(context, prefix ?? "", options.state ?? [])),
    );
}

async function watch(context: Context, prefix: string, words: readonly string[]): Promise<number> {
  const { output, stop } = context;
  const states = words.map(stateOf);
  const broker = await context.broker();
  try {
    for await (const message of broker.hosts.watchHosts({ prefix, states }, { signal: stop })) {
      if (message.missed > 0n)
        output.note(`missed ${message.missed} changes, because they came faster than they were read`);
      if (message.transition !== undefined)
        await output.write(`${line(message.key, message.transition, context)}\n`);
    }
  } catch (error) {
    if (stop.aborted) return 0;
    throw error;
  }
  throw new MonctlError("MONCTL_UNREACHABLE", "the broker ended the stream", {
    hint: "the broker may be draining; start again",
  });
}

function line(key: string, transition: HostTransition, { settings }: Context): string {
  if (settings.quiet) return printable(key);
  if (settings.format !== "table") return JSON.stringify({ host: key, ...transitionDocument(transition) });
  const { from, to, atMs, reason, evidence } = transition;
  const style = createStyle(settings.color);
  const change = `${from === HostState.UNSPECIFIED ? "new" : enumWord(HostState, from)} → ${enumWord(HostState, to)}`;
  const kind = to === HostState.DOWN ? "bad" : to === HostState.HEALTHY ? "good" : "strong";
  const why = `${printable(reason)}${evidence === "" ? "" : ` (${printable(evidence)})`}`;
  return `${formatInstant(Number(atMs))}  ${printable(key)}  ${style(kind, change)}  ${why}`;
}

/** Converts a host's state transition for JSON output. */
export function transitionDocument(transition: HostTransition): Record<string, unknown> {
  const { seq, from, to, reason, evidence, atMs } = transition;
  return {
    atMs: jsonInteger(atMs),
    /** The previous state; null for a new host. */
    from: from === HostState.UNSPECIFIED ? null : enumWord(HostState, from),
    to: enumWord(HostState, to),
    reason,
    evidence,
    seq: jsonInteger(seq),
  };
}
