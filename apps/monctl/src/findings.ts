import { type Finding, FindingSeverity } from "@mon/proto";
import { enumWord } from "./json.ts";
import { printable } from "./text.ts";

/** Maximum number of findings that the summary sentence names. */
const summariesMax = 3;

/** Whether a finding is more severe than a notice. */
export function isTrouble({ severity }: Finding): boolean {
  return severity !== FindingSeverity.NOTICE;
}

/** Whether a finding is about monitored hosts, and not about the broker and its cluster. */
export function isAboutHosts({ kind }: Finding): boolean {
  return kind.startsWith("hosts_");
}

/** Whether a finding is an alert, or concerns monitored hosts or alert receivers, as opposed to the broker's own state. */
export function isAlert(finding: Finding): boolean {
  return isAboutHosts(finding) || finding.kind === "broker_alert" || finding.kind.startsWith("alert_");
}

/** Joins the summaries of the first few findings, for use in a sentence. */
export function summaryOf(findings: readonly Finding[]): string {
  const summaries = findings.slice(0, summariesMax).map(({ summary }) => printable(summary));
  const more = findings.length - summaries.length;
  return [...summaries, ...(more > 0 ? [`${more} more`] : [])].join("; ");
}

/** Formats a finding: one line with its summary and meaning, and one with its remedy, if it has one. */
export function findingLines({ severity, summary, meaning, remedy }: Finding): string[] {
  const text = [summary, meaning].filter((part) => part !== "").map(printable);
  const lines = [`  ${enumWord(FindingSeverity, severity)}: ${text.join(": ")}`];
  return remedy === "" ? lines : [...lines, `    to do: ${printable(remedy)}`];
}

/** Converts a finding for `--json`. */
export function findingDocument({ severity, ...finding }: Finding): Record<string, unknown> {
  const { kind, summary, meaning, remedy, brokerIds } = finding;
  return { kind, severity: enumWord(FindingSeverity, severity), summary, meaning, remedy, brokerIds };
}
