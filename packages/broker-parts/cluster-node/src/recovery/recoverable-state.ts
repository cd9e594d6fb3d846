import { decodeStateBackup } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import type { Settings } from "@mon/config/versions";
import type { ConfState } from "@mon/raft";
import { decodeConfState } from "@mon/raft/core";
import { emptyConfState, origin } from "@mon/raft/internal";
import type { LogPosition } from "@mon/raft/storage";
import type { LevelStorage } from "@mon/raft-level";
import { configPart } from "@mon/shared-state";
import { Agreement } from "../agreement/agreement.ts";
import { ClusterStartError } from "../joining/cluster-start-error.ts";
import { findStateBackup } from "./find-state-backup.ts";

/** What the brokers of a lost cluster had agreed on. */
export interface RecoverableState {
  readonly agreement: Agreement;
  /** The Raft membership. */
  readonly conf: ConfState;
  /** The last applied entry. Its index is 0 for a backup. */
  readonly last: LogPosition;
  /** The time of the state, in milliseconds since the Unix epoch, or undefined if the log does not record it. */
  readonly atMs: number | undefined;
  /** False for a backup of an earlier release, which has only the cluster's state and its settings. */
  readonly hasAllParts: boolean;
}

/** Bytes of entries that are read at a time. */
const pieceBytes = 1_048_576;

/**
 * Reads the log of a stopped member, and applies all its entries. No member is left that knows which of the last entries were
 * committed, and those that were must not be lost.
 *
 * @throws {ClusterStartError} if the state is empty or has diverged; RaftError if the log cannot be used
 */
export async function readRecoverableState({
  directory,
  log,
  stable,
  snapshots,
}: LevelStorage): Promise<RecoverableState> {
  const { base, lastIndex, terms } = await log.open();
  const snapshot = await snapshots.latest();
  if ((await stable.load())?.fenced) {
    const reason = `the state in ${directory} differs from that of the other members: recover another broker`;
    throw new ClusterStartError("data", reason);
  }
  const agreement = new Agreement();
  if (snapshot !== undefined) await agreement.restore(snapshots.open(snapshot));
  let conf = snapshot?.conf ?? emptyConfState;
  let atMs: number | undefined;
  for (let next = (snapshot?.index ?? 0) + 1; next <= lastIndex; ) {
    const entries = await log.entries(next, lastIndex + 1, pieceBytes);
    await agreement.apply(entries.filter(({ type }) => type === "command"));
    for (const { type, data, timestampMs } of entries) {
      if (type === "config") conf = decodeConfState(data);
      if (timestampMs > 0) atMs = timestampMs;
    }
    next += entries.length;
  }
  if (agreement.cluster.state.clusterId === "")
    throw new ClusterStartError("data", `nothing was agreed on yet in ${directory}: recover another broker`);
  const last = { index: lastIndex, term: terms.at(-1)?.term ?? base.term };
  return { agreement, conf, last, atMs, hasAllParts: true };
}

/** Reads a backup of a cluster's state. @throws {ClusterStartError} if the location is unreadable or has no such backup */
export async function readRecoverableStateIn(
  backup: string,
  { config, say }: { readonly config: BrokerConfig; readonly say: (text: string) => void },
): Promise<RecoverableState> {
  try {
    const { path, bytes } = await findStateBackup(backup, config.store.backup, (problem) =>
      say(`skipped ${problem}\n`),
    );
    if (path !== backup) say(`backup  ${path}\n`);
    const agreement = new Agreement();
    const { state, createdAtMs, settings, snapshot } = decodeStateBackup(bytes, agreement.knownVersion);
    const voters = [...state.members.values()].filter((member) => member.state !== "left");
    const conf = { ...emptyConfState, voters: voters.map(({ nodeId }) => nodeId) };
    if (snapshot !== undefined) await agreement.restoreBytes(snapshot);
    else if (settings !== undefined) restoreSettings(agreement, settings, createdAtMs);
    await agreement.replaceCluster(state);
    return { agreement, conf, last: origin, atMs: createdAtMs, hasAllParts: snapshot !== undefined };
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new ClusterStartError("data", `${backup}: ${reason}`, { cause });
  }
}

/** Commits a backup's settings as the first version. Otherwise a shorter local retention would delete restored data. */
function restoreSettings(agreement: Agreement, settings: Settings, atMs: number): void {
  const changes = Object.entries(settings).map(([key, after]) => ({ key, before: "", after }));
  const draft = { id: `backup-${atMs}`, atMs, author: "backup", comment: "restored", settings, changes };
  agreement
    .machineOf(configPart)
    .apply([{ data: configPart.encode({ type: "commit", base: 0, draft, isRollback: false }) }]);
}
