import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { parseRuleFile, type RuleGroup } from "@mon/alerts";
import { type Firing, replayStepMs, replaySteps } from "@mon/alerts/internal";
import { nextQueryTurn } from "@mon/base/node";
import type { AlertsConfig } from "@mon/config";
import type { AlertRule, ReplayRuleRequest, ReplayRuleResponseSchema } from "@mon/proto";
import { externalLabelsOf } from "../outgoing-labels.ts";
import { historyMessages } from "./history-message.ts";
import { openRead, type ReadLimits, rangeFrom } from "./limited-read.ts";

/** One range query covers this many evaluations, so that a week reports progress 14 times while it is read. */
const sliceSteps = 720;
/** Evaluations between two progress messages, and between two yields to the event loop. */
const stepsPerMessage = 120;
const stepsPerTurn = 10;
const firingsMax = 5_000;

/** Answers `AlertService.ReplayRule`. At a limit or an error it stops, and reports what it has found until then. */
export async function* replayRule(
  {
    reads,
    now,
    config,
  }: { readonly reads: ReadLimits; readonly now: () => number; readonly config: () => AlertsConfig },
  request: ReplayRuleRequest,
  gone: AbortSignal,
): AsyncGenerator<MessageInitShape<typeof ReplayRuleResponseSchema>> {
  const group = groupFrom(request.rule);
  const { startMs, endMs } = rangeFrom(request, now());
  const stepMs = replayStepMs(startMs, endMs);
  const range = { startMs: Math.ceil(startMs / stepMs) * stepMs, endMs, stepMs };
  const settings = { externalLabels: externalLabelsOf(config()), externalUrl: "" };
  const read = await openRead(reads, gone);
  // The generator is not resumed after its caller disconnects, so the `finally` block may never run.
  read.options.signal.addEventListener("abort", () => read.close());
  let last = { atMs: startMs, firings: [] as readonly Firing[], stopReason: "" };
  try {
    let steps = 0;
    for await (const { atMs, rule } of replaySteps([group], read.source, {
      range,
      settings,
      sliceSteps,
      query: read.options,
    })) {
      const tooMany = rule.firings.length > firingsMax ? `the rule fired more than ${firingsMax} times` : "";
      last = { atMs, firings: rule.firings, stopReason: read.timeoutReason() ?? (rule.lastError || tooMany) };
      if (last.stopReason !== "") break;
      read.options.signal.throwIfAborted();
      if (steps % stepsPerMessage === 0) yield { atMs: BigInt(atMs), stepMs: BigInt(stepMs) };
      if (++steps % stepsPerTurn === 0) await nextQueryTurn();
    }
  } finally {
    read.close();
  }
  const { atMs, firings, stopReason } = last;
  const periods = firings.slice(0, firingsMax).map(({ labels, startMs: firedAtMs, endMs: resolvedAtMs }) => ({
    labels,
    firedAtMs,
    activeAtMs: firedAtMs,
    endMs: resolvedAtMs ?? atMs,
    isOpen: resolvedAtMs === undefined,
    notifiedAtMs: undefined,
  }));
  yield {
    atMs: BigInt(atMs),
    stepMs: BigInt(stepMs),
    done: true,
    alerts: historyMessages(periods),
    stopReason,
    missing: [...read.missing()],
  };
}

/** Validates a rule as a rule file would. Its annotations are left out, because expanding them at each step is slow. */
function groupFrom(given: AlertRule | undefined): RuleGroup {
  const { name = "", query = "", forMs = 0n, keepFiringForMs = 0n, labels = {} } = given ?? {};
  const rule = {
    alert: name,
    expr: query,
    for: `${forMs}ms`,
    keep_firing_for: `${keepFiringForMs}ms`,
    labels,
  };
  const { groups, problems } = parseRuleFile(JSON.stringify({ groups: [{ name: "replay", rules: [rule] }] }));
  if (problems.length > 0)
    throw new ConnectError(problems.map(({ message }) => message).join("; "), Code.InvalidArgument);
  return groups[0]!;
}
