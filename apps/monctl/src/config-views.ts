import type {
  BrokerConfigStatus,
  ConfigOutcome,
  ConfigVersion,
  GetConfigResponse,
  GetConfigStatusResponse,
  ListConfigVersionsResponse,
} from "@mon/proto";
import { jsonInteger } from "./json.ts";
import { retentionDocument, retentionText } from "./retention-view.ts";
import { formatTable } from "./table.ts";
import { printable } from "./text.ts";
import { formatAge, formatDuration, formatInstant } from "./time.ts";
import type { View } from "./view.ts";

interface Change {
  readonly key: string;
  readonly before: string;
  readonly after: string;
  readonly isUnset?: boolean;
}

/** Builds the view of `config get`: keys with their values and sources. */
export function keysView({ version, brokerId, confirmByMs, keys }: GetConfigResponse, nowMs: number): View {
  const rows = keys.map(({ key, value, source, isClusterKey, needsRestart, changedBy, changedAtMs }) => ({
    key,
    value: value || null,
    source,
    isClusterKey,
    needsRestart,
    ...(changedBy !== "" && { changedBy, changedAtMs: jsonInteger(changedAtMs) }),
  }));
  return {
    document: { version, brokerId, confirmByMs: instant(confirmByMs), keys: rows },
    rows,
    ids: keys.map(({ key }) => key),
    notes: confirmNotes(version, confirmByMs, nowMs),
    table: tableOf(
      ["KEY", "VALUE", "SOURCE", "LAST CHANGE"],
      keys.map(({ key, value, source, changedBy, changedAtMs }) => [
        key,
        value || "-",
        source,
        changedBy === "" ? "-" : `${changedBy}, ${formatAge(Number(changedAtMs), nowMs)}`,
      ]),
    ),
  };
}

/** Builds the view of the result of a configuration change. */
export function outcomeView(outcome: ConfigOutcome, nowMs: number): View {
  const { version, brokers, rollback, confirmByMs, pendingRetentions } = outcome;
  const { version: number, changes } = version!;
  const document = {
    version: number || null,
    changes: changes.map(changeDocument),
    brokers: brokers.map(brokerDocument),
    rollback: rollback === undefined ? null : versionDocument(rollback),
    confirmByMs: instant(confirmByMs),
    pendingRetentions: pendingRetentions.map(retentionDocument),
  };
  const answering = brokers.filter(({ hasResponded }) => hasResponded);
  const count = (wanted: number): string =>
    `${answering.filter((broker) => broker.version >= wanted).length}/${brokers.length}`;
  const result = (): string => {
    if (changes.length === 0) return "nothing differs";
    if (number === 0) return `valid on ${count(0)} brokers; nothing was changed`;
    if (rollback === undefined) return `version ${number} is in force on ${count(number)} brokers`;
    return `${rollback.comment}\nversion ${rollback.version} has the old values, on ${count(rollback.version)} brokers`;
  };
  return {
    document,
    rows: [document],
    ids: number === 0 ? [] : [`${number}`],
    notes: [
      ...brokerNotes(brokers),
      ...retentionNotes(outcome, nowMs),
      ...confirmNotes(number, confirmByMs, nowMs),
    ],
    table: () => linesOf([...changes.map(changeText), ...result().split("\n")]),
  };
}

/** Builds the view of `config history`. */
export function historyView(
  { versions, fileEdits, missingBrokerIds }: ListConfigVersionsResponse,
  nowMs: number,
): View {
  const entries = [
    ...versions,
    ...fileEdits.map((edit) => ({
      ...edit,
      version: "-",
      author: `file of ${edit.brokerId}`,
      comment: edit.path,
    })),
  ].sort((a, b) => Number(b.atMs - a.atMs));
  const edits = fileEdits.map(({ brokerId, atMs, path, changes }) => ({
    brokerId,
    atMs: jsonInteger(atMs),
    path,
    changes: changes.map(changeDocument),
  }));
  const rows = versions.map(versionDocument);
  return {
    document: { versions: rows, fileEdits: edits },
    rows,
    ids: versions.map(({ version }) => `${version}`),
    notes: [
      ...(versions.length === 0 ? ["no versions yet: monctl config set makes the first"] : []),
      ...missingBrokerIds.map((id) => `broker ${id} does not answer: the edits of its file are missing`),
    ],
    table: tableOf(
      ["VERSION", "WHEN", "AUTHOR", "CHANGES", "COMMENT"],
      entries.map(({ version, atMs, author, changes, comment }) => [
        `${version}`,
        formatAge(Number(atMs), nowMs),
        author,
        changes.length === 1
          ? shortened(changeText(changes[0]!))
          : shortened(changes.map(({ key }) => key).join(", ")),
        comment,
      ]),
    ),
  };
}

/** Builds the view of `config show`: one version in full. */
export function versionView(version: ConfigVersion): View {
  const document = versionDocument(version);
  const settings = Object.entries(version.settings).map(([key, value]) => `  ${key}: ${value}`);
  return {
    document,
    rows: [document],
    ids: [`${version.version}`],
    notes: [],
    table: () =>
      linesOf([
        `version ${version.version}, by ${version.author}, ${formatInstant(Number(version.atMs))}`,
        ...(version.comment === "" ? [] : [version.comment]),
        "",
        "changes:",
        ...version.changes.map((change) => `  ${changeText(change)}`),
        "",
        settings.length === 0 ? "sets no key" : "sets:",
        ...settings.sort(),
      ]),
  };
}

/** Builds the view of `config diff`: the difference between two versions. */
export function changesView(from: number, to: number, changes: readonly Change[]): View {
  const rows = changes.map(changeDocument);
  return {
    document: { from, to, changes: rows },
    rows,
    ids: changes.map(({ key }) => key),
    notes: changes.length === 0 ? ["nothing differs"] : [],
    table: tableOf(
      ["KEY", `VERSION ${from}`, `VERSION ${to}`],
      changes.map(({ key, before, after }) => [key, before || "-", after || "-"]),
    ),
  };
}

/** Builds the view of `config diff --nodes`: the keys whose local values differ between brokers, or from the cluster's. */
export function disagreementsView({ brokers, disagreements }: GetConfigStatusResponse): View {
  const rows = disagreements.flatMap(({ key, clusterValue = null, brokers: values }) =>
    values.map(({ brokerId, value, source }) => ({ key, brokerId, value, source, clusterValue })),
  );
  return {
    document: { disagreements: rows },
    rows,
    ids: disagreements.map(({ key }) => key),
    notes: [...absentNotes(brokers), ...(rows.length === 0 ? ["nothing differs"] : [])],
    table: tableOf(
      ["KEY", "BROKER", "ITS VALUE", "SOURCE", "IN FORCE"],
      rows.map(({ key, brokerId, value, source, clusterValue }) => [
        key,
        brokerId,
        value || "-",
        source,
        clusterValue === null ? "its value" : `${clusterValue}, the cluster's`,
      ]),
    ),
  };
}

/** Builds the view of `config status`: the version that each broker has applied. */
export function statusView(
  { version, confirmByMs, brokers, disagreements }: GetConfigStatusResponse,
  nowMs: number,
): View {
  const rows = brokers.map(brokerDocument);
  const stateOf = (broker: BrokerConfigStatus): string => {
    if (!broker.hasResponded) return "does not answer";
    if (broker.problems.length > 0) return broker.problems.join("; ");
    if (broker.restartKeys.length > 0) return `needs a restart for ${broker.restartKeys.join(", ")}`;
    return broker.version < version ? "catching up" : "up to date";
  };
  const differing = disagreements.map(({ key }) => key);
  return {
    document: { version, confirmByMs: instant(confirmByMs), brokers: rows, differingKeys: differing },
    rows,
    ids: brokers.map(({ brokerId }) => brokerId),
    notes: [
      ...confirmNotes(version, confirmByMs, nowMs),
      ...(differing.length === 0
        ? []
        : [`brokers' own values differ for ${differing.join(", ")}: see monctl config diff --nodes`]),
    ],
    table: tableOf(
      ["BROKER", "VERSION", "STATE"],
      brokers.map((broker) => [
        broker.brokerId,
        broker.hasResponded ? `${broker.version}` : "-",
        stateOf(broker),
      ]),
    ),
  };
}

/** Returns a note that names the brokers that did not respond, if there are any. */
export function absentNotes(brokers: readonly BrokerConfigStatus[]): string[] {
  const absent = brokers
    .filter(({ hasResponded }) => !hasResponded)
    .map(({ brokerId }) => printable(brokerId));
  return absent.length === 0
    ? []
    : [`no answer from ${absent.join(", ")}: brokers catch up when they are back`];
}

/** Builds a table of strings that came from a broker, with control characters escaped. */
export function tableOf(titles: readonly string[], rows: readonly (readonly string[])[]): View["table"] {
  return ({ headers, style }) =>
    formatTable(
      titles.map((title) => ({ title })),
      rows.map((row) => row.map(printable)),
      { headers, styleHeader: (line) => style("dim", line) },
    );
}

function brokerNotes(brokers: readonly BrokerConfigStatus[]): string[] {
  const waiting = brokers.filter(({ restartKeys }) => restartKeys.length > 0);
  const keys = [...new Set(waiting.flatMap(({ restartKeys }) => restartKeys))].join(", ");
  const restart = `${keys} needs a restart of ${waiting.map(({ brokerId }) => brokerId).join(", ")}: see monctl cluster restart-needed`;
  return [
    ...absentNotes(brokers),
    ...brokers.flatMap(({ brokerId, problems }) => problems.map((problem) => `${brokerId}: ${problem}`)),
    ...(waiting.length === 0 ? [] : [restart]),
  ].map(printable);
}

function retentionNotes({ version, pendingRetentions }: ConfigOutcome, nowMs: number): string[] {
  const remedy =
    "to keep the data, restore the previous value before then; to delete it now, run: monctl store apply-retention";
  const isWaiting =
    version?.version !== 0 && pendingRetentions.some(({ effectiveAtMs }) => effectiveAtMs > nowMs);
  return [...pendingRetentions.map(retentionText), ...(isWaiting ? [remedy] : [])];
}

function confirmNotes(version: number, confirmByMs: bigint, nowMs: number): string[] {
  const left = formatDuration(Math.max(1, Math.round((Number(confirmByMs) - nowMs) / 1_000)) * 1_000);
  return confirmByMs === 0n
    ? []
    : [`version ${version} is rolled back in ${left}, unless you run: monctl config confirm`];
}

function changeText({ key, before, after, isUnset }: Change): string {
  const note = isUnset ? " (each broker's own)" : before === after ? " (now for all brokers)" : "";
  return `${key}: ${before || "none"} → ${after || "none"}${note}`;
}

function changeDocument({ key, before, after, isUnset }: Change) {
  return { key, before: before || null, after: after || null, isUnset };
}

function versionDocument({ version, atMs, author, comment, changes, settings }: ConfigVersion) {
  return {
    version,
    atMs: jsonInteger(atMs),
    author,
    comment,
    changes: changes.map(changeDocument),
    settings,
  };
}

function brokerDocument({ brokerId, hasResponded, version, problems, restartKeys }: BrokerConfigStatus) {
  return { brokerId, hasResponded, version: hasResponded ? version : null, problems, restartKeys };
}

function instant(atMs: bigint): number | string | null {
  return atMs === 0n ? null : jsonInteger(atMs);
}

function shortened(text: string): string {
  return text.length > 60 ? `${text.slice(0, 59)}…` : text;
}

function linesOf(lines: readonly string[]): string {
  return lines.map((line) => `${printable(line)}\n`).join("");
}
