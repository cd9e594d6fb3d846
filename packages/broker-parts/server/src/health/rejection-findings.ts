import type { RejectionEntry } from "@mon/intake";
import { adviceFor } from "@mon/store/internal";
import type { HealthFacts } from "./facts.ts";
import type { Finding, FindingKind } from "./finding.ts";
import { timeText } from "./host-findings.ts";

/** A problem counts as current for this long after its last rejection, as in the starter rules. */
const currentMs = 300_000;
/** Rejections within a shorter time, such as one mistyped request, are only a notice. */
const repeatedMs = 10_000;
const findingsMax = 8;
const namedSendersMax = 3;

const wordings = {
  refused: { kind: "writes_refused", subject: "writes", verb: "refused", noun: "refusal" },
  rejected: { kind: "samples_rejected", subject: "samples", verb: "rejected", noun: "rejection" },
  marked: { kind: "outliers_marked", subject: "samples", verb: "stored and marked", noun: "outlier" },
} as const;

/** Findings that name the sender of a cause themselves, and say more about it. */
const specificKinds: Readonly<Record<string, FindingKind>> = {
  series_limit: "hosts_series_limit",
  connection_limit: "connection_limit",
};

/** Whether a finding is about what senders write. Anyone who can reach a port can cause one. */
export function isAboutSenders({ kind }: Pick<Finding, "kind">): boolean {
  return Object.values(wordings).some((wording) => wording.kind === kind);
}

/** Returns a finding for each cause that none of `others` reports. Lost samples stay listed for as long as the log has them. */
export function rejectionFindings(
  { rejections = [], nowMs }: Pick<HealthFacts, "rejections" | "nowMs">,
  others: readonly Finding[],
): Finding[] {
  const latestFirst = rejections
    .filter(({ cause }) => !others.some(({ kind }) => kind === specificKinds[cause]))
    .sort((a, b) => b.lastMs - a.lastMs);
  return [...Map.groupBy(latestFirst, ({ cause }) => cause)]
    .flatMap(([cause, entries]): Finding[] => {
      const current = entries.filter(({ lastMs }) => nowMs - lastMs < currentMs);
      if (current.length > 0)
        return [findingOf(entries, current, current.some(isLasting) ? "warning" : "notice", nowMs)];
      return adviceFor(cause).effect === "rejected" ? [findingOf(entries, entries, "notice", nowMs)] : [];
    })
    .sort((a, b) => Number(a.severity === "notice") - Number(b.severity === "notice"))
    .slice(0, findingsMax);
}

/** Outliers are stored, every restart refuses some writes, and an import reports its rejected samples to the operator who runs it. */
function isLasting({ cause, protocol, firstMs, lastMs }: RejectionEntry): boolean {
  const { effect } = adviceFor(cause);
  const isLoss = effect === "refused" || (effect === "rejected" && protocol !== "import");
  return isLoss && cause !== "restarting" && lastMs - firstMs >= repeatedMs;
}

/**
 * @param entries - of one cause, the latest first. All are counted, or the count would fall and rise as senders pause and resume.
 * @param named - those whose senders are named
 */
function findingOf(
  entries: readonly RejectionEntry[],
  named: readonly RejectionEntry[],
  severity: Finding["severity"],
  nowMs: number,
): Finding {
  const { cause, name, message, lastMs } = entries[0]!;
  const { effect, title, remedy } = adviceFor(cause);
  const { kind, subject, verb, noun } = wordings[effect];
  const count = entries.reduce((sum, entry) => sum + entry.count, 0);
  const first = timeText(Math.min(...entries.map(({ firstMs }) => firstMs)), nowMs);
  const last = timeText(lastMs, nowMs);
  const when = first === last ? `at ${last}` : `from ${first} to ${last}`;
  const example = message.startsWith(name) ? message : `${name}: ${message}`;
  return {
    kind,
    severity,
    summary: printable(`${subject} from ${sendersText(named, entries)} were ${verb} (${title})`),
    meaning: printable(
      count === 1 ? `1 ${noun} ${when} (${example})` : `${count} ${noun}s ${when} (the last: ${example})`,
    ),
    remedy: `${remedy}; monctl rejections has the details`,
    rejectionCause: cause,
    brokerIds: [],
  };
}

function sendersText(named: readonly RejectionEntry[], all: readonly RejectionEntry[]): string {
  const nameOf = ({ hostId, address }: RejectionEntry): string =>
    [hostId, address].filter(Boolean).join(" at ");
  const names = new Set(named.map(nameOf));
  names.delete("");
  const hasUnnamed = all.some((entry) => !names.has(nameOf(entry)));
  const shown = [...names].sort().slice(0, namedSendersMax).join(", ");
  if (shown === "") return "some senders";
  return hasUnnamed || names.size > namedSendersMax ? `${shown} and others` : shown;
}

/** The sender chose the names, and findings are printed on terminals. */
function printable(text: string): string {
  return text.replace(/\p{C}/gu, "?");
}
