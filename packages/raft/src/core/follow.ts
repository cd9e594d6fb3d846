import type { LogIndex } from "../entry.ts";
import { invariant } from "../errors.ts";
import type { AppendMessage, AppendResponse, HeartbeatMessage, SnapshotMessage } from "../message.ts";
import type { ServerState } from "./server-state.ts";

/** Handles entries from the leader (AppendEntries, §5.3). */
export function handleAppend(raft: ServerState, message: AppendMessage): void {
  const { log } = raft;
  const { prevIndex, prevTerm, entries } = message;
  if (prevIndex < log.committed) {
    // The message is late or duplicated. Both logs are known to be equal up to the commit index.
    accept(raft, message, log.committed);
    return;
  }
  if (!log.has({ index: prevIndex, term: prevTerm })) {
    // Entries after the hint have a later term than the leader's at `prevIndex`, so the leader cannot have them.
    const hint = log.lastAtMost(prevIndex, prevTerm);
    raft.outbox.sendWhenDurable({ ...envelope(raft, message), index: prevIndex, hint });
    return;
  }
  log.merge(entries);
  const lastNew = prevIndex + entries.length;
  // Beyond what this message covers the log may differ from the leader's, whatever the leader has committed (Figure
  // 2).
  log.commitTo(Math.min(message.commit, lastNew));
  accept(raft, message, lastNew);
}

/** Handles a heartbeat, and applies its commit index. */
export function handleHeartbeat(raft: ServerState, message: HeartbeatMessage): void {
  if (raft.log.has(message.commit)) {
    raft.log.commitTo(message.commit.index);
  }
  raft.outbox.send({
    type: "heartbeatResponse",
    from: raft.id,
    to: message.from,
    term: raft.term,
    session: message.session,
    readSequence: message.readSequence,
    applied: raft.log.applied,
  });
}

/**
 * Replaces the log by a snapshot (InstallSnapshot, §7), unless the log has its position already. The membership of the snapshot
 * need not include this node, which may have been added after it.
 */
export function handleSnapshot(raft: ServerState, message: SnapshotMessage): void {
  const { log } = raft;
  const { snapshot } = message;
  const rebuilds = raft.rebuildFrom !== undefined && snapshot.index >= raft.rebuildFrom;
  if (snapshot.index > log.committed || rebuilds) {
    if (log.has(snapshot)) {
      // The log keeps every acknowledged entry; only the state machine is replaced.
      log.commitTo(snapshot.index);
      raft.restoring = rebuilds ? snapshot : raft.restoring;
    } else {
      invariant(
        snapshot.index > log.committed,
        `the snapshot has term ${snapshot.term} at committed entry ${snapshot.index}, but the log has term ${log.term(snapshot.index)}`,
      );
      log.reset(snapshot);
      raft.restoring = snapshot;
    }
  }
  if (raft.snapshot === undefined || snapshot.index > raft.snapshot.index || rebuilds) {
    raft.snapshot = snapshot;
  }
  accept(raft, message, log.committed);
}

/** Tells the leader of an earlier term about the current one. */
export function refuseOldLeader(
  raft: ServerState,
  message: AppendMessage | HeartbeatMessage | SnapshotMessage,
): void {
  raft.outbox.sendWhenDurable({ ...envelope(raft, message), index: 0 });
}

function accept(raft: ServerState, message: AppendMessage | SnapshotMessage, index: LogIndex): void {
  // The server has caught up to the leader's commit index, so it has joined. If it lost a disk, its log now includes the
  // committed removal that preceded adding it again, so no later membership depends on that disk.
  if (message.type === "append" && index >= message.commit) {
    raft.joining = false;
  }
  raft.outbox.sendWhenDurable({ ...envelope(raft, message), index });
}

function envelope(
  raft: ServerState,
  message: AppendMessage | HeartbeatMessage | SnapshotMessage,
): Omit<AppendResponse, "index"> {
  return {
    type: "appendResponse",
    from: raft.id,
    to: message.from,
    term: raft.term,
    session: message.session,
  };
}
