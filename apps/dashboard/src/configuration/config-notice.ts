import { ConnectError } from "@connectrpc/connect";
import type { ConfigChange, ConfigOutcome } from "@mon/proto";

/** What came of a request about the configuration, for people. */
export interface ConfigNotice {
  readonly level: "good" | "warning" | "bad";
  readonly title: string;
  readonly lines: readonly string[];
}

/** A change of a key, such as `store.retentionMs: 7d → 14d`. */
export function changeText({ key, before, after, isUnset }: ConfigChange): string {
  return `${key}: ${before || "none"} → ${after || "none"}${isUnset ? " (unset)" : ""}`;
}

/** The notice of a change that the brokers accepted, or of its dry run. */
export function outcomeNotice(
  { version, brokers, rollback, pendingRetentions }: ConfigOutcome,
  isDryRun: boolean,
): ConfigNotice {
  const changes = (version?.changes ?? []).map(changeText);
  if (version === undefined || changes.length === 0)
    return { level: "good", title: "Nothing differs.", lines: [] };
  const problems = brokers.flatMap(({ brokerId, problems }) =>
    problems.map((line) => `${brokerId}: ${line}`),
  );
  if (rollback !== undefined) {
    const title = `Version ${version.version} failed; version ${rollback.version} restored the old values.`;
    return { level: "bad", title, lines: [rollback.comment, ...problems] };
  }
  const remarks = brokers.flatMap(({ brokerId, hasResponded, restartKeys }) => {
    if (!hasResponded) return [`${brokerId} did not answer; it catches up when it is back`];
    return restartKeys.length === 0 ? [] : [`${brokerId} needs a restart for ${restartKeys.join(", ")}`];
  });
  const deletions = pendingRetentions.map(({ summary, consequence }) => `${summary}: ${consequence}`);
  const applied = brokers.filter((broker) => broker.version >= version.version).length;
  return {
    level: remarks.length + problems.length + deletions.length === 0 ? "good" : "warning",
    title: isDryRun
      ? "The brokers accept this. Nothing has changed yet."
      : `Version ${version.version} is in force on ${applied}/${brokers.length} brokers.`,
    lines: [...changes, ...deletions, ...problems, ...remarks],
  };
}

/** The notice of a request that failed. Refusals have a line for each broker, key and reason. */
export function failureNotice(error: unknown): ConfigNotice {
  return { level: "bad", title: "The broker says:", lines: ConnectError.from(error).rawMessage.split("\n") };
}
