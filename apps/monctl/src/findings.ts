import { type Finding, FindingSeverity, type StatusResponse } from "@mon/proto";
import { enumWord } from "./json.ts";
import { printable } from "./text.ts";

/** What is shown of a finding. */
type Shown = Omit<Finding, "$typeName" | "$unknown">;

/** Findings whose summaries fit into a sentence. */
const summariesMax = 3;

/** A broker's findings, the worst first. Older brokers send them as plain text. */
export function findingsOf({ findings, problems, store }: StatusResponse): readonly Shown[] {
  if (findings.length > 0) return findings;
  const texts = (severity: FindingSeverity, summaries: Iterable<string>): Shown[] =>
    [...summaries].map((summary) => ({
      kind: "",
      severity,
      summary,
      meaning: "",
      remedy: "",
      brokerIds: [],
    }));
  return [
    // A broker that serves has its damage among its problems.
    ...texts(FindingSeverity.WARNING, new Set([...problems, ...(store?.damage ?? [])])),
    ...texts(FindingSeverity.NOTICE, store?.warnings ?? []),
  ];
}

/** Whether a finding is more than a notice. */
export function isTrouble({ severity }: Shown): boolean {
  return severity !== FindingSeverity.NOTICE;
}

/** Whether a finding is about monitored hosts, and not about the broker and its cluster. */
export function isAboutHosts({ kind }: Shown): boolean {
  return kind.startsWith("hosts_");
}

/** Whether a finding is an alert, or about monitored hosts or receivers: then it is more than the state of the broker. */
export function isAlert(finding: Shown): boolean {
  return isAboutHosts(finding) || finding.kind === "broker_alert" || finding.kind === "alert_delivery";
}

/** The first findings as a part of a sentence. */
export function summaryOf(findings: readonly Shown[]): string {
  const summaries = findings.slice(0, summariesMax).map(({ summary }) => printable(summary));
  const more = findings.length - summaries.length;
  return [...summaries, ...(more > 0 ? [`${more} more`] : [])].join("; ");
}

/** A finding with what it means, and below it what to do. */
export function findingLines({ severity, summary, meaning, remedy }: Shown): string[] {
  const text = [summary, meaning].filter((part) => part !== "").map(printable);
  const lines = [`  ${enumWord(FindingSeverity, severity)}: ${text.join(": ")}`];
  return remedy === "" ? lines : [...lines, `    to do: ${printable(remedy)}`];
}

/** A finding for `--json`. */
export function findingDocument({ severity, ...finding }: Shown): Record<string, unknown> {
  const { kind, summary, meaning, remedy, brokerIds } = finding;
  return { kind, severity: enumWord(FindingSeverity, severity), summary, meaning, remedy, brokerIds };
}
