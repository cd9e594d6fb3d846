import type { ConfigChange, ConfigOutcome } from "@mon/proto";
import type { ConfigMessages } from "./messages.ts";

/** The result of a configuration request, as text for the user. */
export interface ConfigNotice {
  readonly level: "good" | "warning" | "bad";
  readonly title: string;
  readonly lines: readonly string[];
}

/** A change of a key, such as `store.retentionMs: 7d → 14d`. */
export function changeText({ key, before, after, isUnset }: ConfigChange, t: ConfigMessages): string {
  return `${key}: ${before || t.none} → ${after || t.none}${isUnset ? t.unsetMark : ""}`;
}

/** The notice of a change that the brokers accepted, or of its dry run. */
export function outcomeNotice(
  { version, brokers, rollback, pendingRetentions }: ConfigOutcome,
  isDryRun: boolean,
  t: ConfigMessages,
): ConfigNotice {
  const changes = (version?.changes ?? []).map((change) => changeText(change, t));
  if (version === undefined || changes.length === 0) return { level: "good", title: t.same, lines: [] };
  const problems = brokers.flatMap(({ brokerId, problems }) =>
    problems.map((line) => `${brokerId}: ${line}`),
  );
  if (rollback !== undefined) {
    const title = t.failed(version.version, rollback.version);
    return { level: "bad", title, lines: [rollback.comment, ...problems] };
  }
  const remarks = brokers.flatMap(({ brokerId, hasResponded, restartKeys }) => {
    if (!hasResponded) return [t.silent(brokerId)];
    return restartKeys.length === 0 ? [] : [t.restartOf(brokerId, restartKeys.join(", "))];
  });
  const deletions = pendingRetentions.map(({ summary, consequence }) => `${summary}: ${consequence}`);
  const applied = brokers.filter((broker) => broker.version >= version.version).length;
  return {
    level: remarks.length + problems.length + deletions.length === 0 ? "good" : "warning",
    title: isDryRun ? t.accepted : t.inForce(version.version, applied, brokers.length),
    lines: [...changes, ...deletions, ...problems, ...remarks],
  };
}
