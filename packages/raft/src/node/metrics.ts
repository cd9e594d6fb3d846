/** Counts since the node was created, unless noted otherwise. */
export interface RaftMetrics {
  proposals: number;
  /** The peak number of pending proposals, and the peak of their bytes. */
  pendingProposalsMax: number;
  pendingBytesMax: number;
  /** Proposals, reads and changes that were refused because too many were pending. */
  overloads: number;
  reads: number;
  ticks: number;
  /** Number of turns, which are passes over all pending work. */
  pumps: number;
  messagesSent: number;
  messagesReceived: number;
  /** The maximum length of the queue of received messages. */
  inboxMessagesMax: number;
  /** Received messages that were dropped because the queue was full. */
  messagesDropped: number;
  /** Received messages that were refused because of their content or sender. */
  messagesRefused: number;
  /** Batches written to the log store, and their entries. */
  appends: number;
  appendedEntries: number;
  /** Longest append, in milliseconds. */
  appendMsMax: number;
  appliedEntries: number;
  /** Longest time to apply one batch or snapshot, in milliseconds. */
  applyMsMax: number;
  snapshotsTaken: number;
  snapshotsSent: number;
  snapshotsInstalled: number;
  snapshotsFailed: number;
  /** Diverged state machines that were replaced. */
  rebuilds: number;
  /** Longest delay of a tick, in milliseconds: how long the event loop was blocked. */
  tickDelayMsMax: number;
}

export function createMetrics(): RaftMetrics {
  return {
    proposals: 0,
    pendingProposalsMax: 0,
    pendingBytesMax: 0,
    overloads: 0,
    reads: 0,
    ticks: 0,
    pumps: 0,
    messagesSent: 0,
    messagesReceived: 0,
    inboxMessagesMax: 0,
    messagesDropped: 0,
    messagesRefused: 0,
    appends: 0,
    appendedEntries: 0,
    appendMsMax: 0,
    appliedEntries: 0,
    applyMsMax: 0,
    snapshotsTaken: 0,
    snapshotsSent: 0,
    snapshotsInstalled: 0,
    snapshotsFailed: 0,
    rebuilds: 0,
    tickDelayMsMax: 0,
  };
}
