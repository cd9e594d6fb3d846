import { replayRules, replayStepMs } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import { BrokerSource } from "./broker-source.ts";
import type { Context } from "./context.ts";
import { MonctlError } from "./errors.ts";
import { parseInterval } from "./instant.ts";
import { readRuleFiles } from "./rule-files.ts";
import { formatTable } from "./table.ts";
import { printable } from "./text.ts";
import { formatDuration, formatInstant } from "./time.ts";
import type { View } from "./view.ts";

const minuteMs = 60_000;

/** Replays the rules of some files over a broker's stored data, and returns the alerts that they would have fired. */
export async function replayView(
  context: Context,
  files: readonly string[],
  since: string,
  until: string,
): Promise<View> {
  const groups = await readRuleFiles(files);
  const note = (message: string): void => context.output.note(message);
  const nowMs = context.now();
  const fields = { start: "--since", end: "--until" };
  const { startMs = nowMs, endMs = nowMs } = parseInterval({ start: since, end: until }, nowMs, note, fields);
  if (startMs >= endMs) throw new MonctlError("MONCTL_USAGE", "expected --since to be before --until");
  const stepMs = replayStepMs(startMs, endMs);
  const source = new BrokerSource(await context.broker(), context);
  const rules = await replayRules(groups, source, {
    range: { startMs, endMs, stepMs },
    settings: { externalLabels: Labels.empty, externalUrl: "" },
    query: { signal: context.stop },
  });
  const lengthOf = ({ startMs: from, endMs: to }: { startMs: number; endMs: number | undefined }): number =>
    (to ?? endMs) - from;
  const rows = rules.map(({ group, name, firings, lastError }) => ({
    group,
    name,
    times: firings.length,
    totalMs: firings.reduce((sum, firing) => sum + lengthOf(firing), 0),
    firings: firings.map((firing) => ({
      labels: Object.fromEntries(firing.labels),
      annotations: Object.fromEntries(firing.annotations),
      startMs: firing.startMs,
      endMs: firing.endMs ?? null,
    })),
    lastError: lastError || null,
  }));
  const { partial, missing } = source.summary;
  return {
    document: { startMs, endMs, stepMs, rules: rows },
    rows,
    ids: rows.filter(({ times }) => times > 0).map(({ name }) => name),
    notes: [
      ...rows.flatMap(({ name, lastError }) =>
        lastError === null ? [] : [printable(`${name}: ${lastError}`)],
      ),
      ...(partial ? [`data is missing: ${missing.map(printable).join("; ")}`] : []),
      ...(stepMs > minuteMs ? [`rules were evaluated every ${formatDuration(stepMs)}`] : []),
    ],
    table: ({ headers, style }) =>
      formatTable(
        [
          { title: "ALERT" },
          { title: "FIRED", align: "right" },
          { title: "FOR", align: "right" },
          { title: "FIRST" },
          { title: "LAST" },
          { title: "LAST LABELS" },
        ],
        rows.map(({ name, times, totalMs, firings }) => {
          const [first, last] = [firings[0], firings.at(-1)];
          if (first === undefined || last === undefined) return [printable(name), "0", "", "", "", ""];
          const { alertname: _, ...labels } = last.labels;
          return [
            printable(name),
            `${times}`,
            formatDuration(totalMs),
            formatInstant(first.startMs),
            formatInstant(last.startMs),
            printable(
              Object.entries(labels)
                .map(([label, value]) => `${label}=${value}`)
                .join(" "),
            ),
          ];
        }),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}
