import { type Finding, FindingSeverity, type StatusResponse } from "@mon/proto";
import { enumWord } from "./json.ts";
import { printable } from "./text.ts";

/** The fields of a finding, without those of protobuf. A finding is a problem or notice in a broker's status. */
type Shown = Omit<Finding, "$typeName" | "$unknown">;

/** Maximum number of findings that the summary sentence names. */
const summariesMax = 3;

/** Returns a broker's findings, worst first. Older brokers send plain strings, which are converted. */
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
    // A serving broker also lists store damage among its problems, so duplicates are removed.
    ...texts(FindingSeverity.WARNING, new Set([...problems, ...(store?.damage ?? [])])),
    ...texts(FindingSeverity.NOTICE, store?.warnings ?? []),
  ];
}

/** Whether a finding is more severe than a notice. */
export function isTrouble({ severity }: Shown): boolean {
  return severity !== FindingSeverity.NOTICE;
}

/** Whether a finding is about monitored hosts, and not about the broker and its cluster. */
export function isAboutHosts({ kind }: Shown): boolean {
  return kind.startsWith("hosts_");
}

/** Whether a finding is an alert, or concerns monitored hosts or alert receivers, as opposed to the broker's own state. */
export function isAlert(finding: Shown): boolean {
  return isAboutHosts(finding) || finding.kind === "broker_alert" || finding.kind.startsWith("alert_");
}

/** Joins the summaries of the first few findings, for use in a sentence. */
export function summaryOf(findings: readonly Shown[]): string {
  const summaries = findings.slice(0, summariesMax).map(({ summary }) => printable(summary));
  const more = findings.length - summaries.length;
  return [...summaries, ...(more > 0 ? [`${more} more`] : [])].join("; ");
}

/** Formats a finding: one line with its summary and meaning, and one with its remedy, if it has one. */
export function findingLines({ severity, summary, meaning, remedy }: Shown): string[] {
  const text = [summary, meaning].filter((part) => part !== "").map(printable);
  const lines = [`  ${enumWord(FindingSeverity, severity)}: ${text.join(": ")}`];
  return remedy === "" ? lines : [...lines, `    to do: ${printable(remedy)}`];
}

/** Converts a finding for `--json`. */
export function findingDocument({ severity, ...finding }: Shown): Record<string, unknown> {
  const { kind, summary, meaning, remedy, brokerIds } = finding;
  return { kind, severity: enumWord(FindingSeverity, severity), summary, meaning, remedy, brokerIds };
}
