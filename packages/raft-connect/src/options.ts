import { assertOptionNames } from "@mon/raft/internal";

/** Options of a transport. Times are in milliseconds, and sizes are in bytes. */
export interface ConnectTransportOptions {
  /**
   * Timeout for connecting, and separately for the peer's first response. Default 5,000. If it is too low, a peer on a slow
   * network is never reached. If it is too high, a hung peer is noticed late.
   */
  readonly connectTimeoutMs?: number;
  /**
   * Initial bound of the reconnect backoff. Default 50. The delay is uniformly random between 0 and the bound, which
   * doubles with each failure.
   */
  readonly backoffMinMs?: number;
  /** Maximum bound of the backoff. Default 1,000. If it is far above the election timeout, a recovered peer is reached late. */
  readonly backoffMaxMs?: number;
  /**
   * Interval of the keepalive pings that both sides send. Default 2,000. After an outage, TCP may wait as long again before
   * it retransmits, while a new connection works at once. With pings, members reconnected 1 s after a 15 s partition
   * instead of 13 s.
   */
  readonly pingIntervalMs?: number;
  /**
   * How long to wait for a ping's acknowledgement before closing the connection. Default 3,000. A value below the longest
   * garbage collection pause closes healthy connections.
   */
  readonly pingTimeoutMs?: number;
  /** An outgoing connection is closed after this long without messages, and reopened on demand. Default 60,000. */
  readonly linkIdleMs?: number;
  /** An incoming connection is closed after this long without a stream. Default 10,000. */
  readonly sessionIdleMs?: number;
  /** An incoming connection gets a GOAWAY at this age, with 10 % jitter. Default 3,600,000. */
  readonly sessionAgeMs?: number;
  /** How long streams may continue after the GOAWAY. Default 30,000. */
  readonly sessionAgeGraceMs?: number;
  /** How long `stop` tries to send queued messages. Default 500. */
  readonly drainTimeoutMs?: number;
  /**
   * Limit on queued messages per peer. Default 4,096. Above it, appends with entries are dropped first, then the oldest
   * messages.
   */
  readonly maxQueuedMessages?: number;
  /**
   * Limit on queued bytes per peer. Default 16 MiB. It should be at least the node's `maxInflightBytes`, or the transport
   * drops messages that flow control has allowed.
   */
  readonly maxQueuedBytes?: number;
  /** Size at which a batch of messages is split. Default 1 MiB. Larger batches delay heartbeats for longer. */
  readonly maxBatchBytes?: number;
  /**
   * Maximum size of a message. Default 16 MiB. A larger outgoing message is dropped, and a larger incoming one ends its
   * stream. It must be the same on all nodes, and exceed the sum of the node's `maxMessageBytes` and `maxEntryBytes`.
   */
  readonly maxMessageBytes?: number;
  /** Maximum size of a snapshot chunk. Default 256 KiB. Each chunk has a checksum. */
  readonly snapshotChunkBytes?: number;
  /** How long to wait for the next snapshot chunk before aborting. Default 30,000. No other snapshot is accepted meanwhile. */
  readonly snapshotStallMs?: number;
  /** Limit on concurrent incoming calls, including snapshots. Default 256. Further calls fail with RAFT_OVERLOADED. */
  readonly maxInboundCalls?: number;
}

const KiB = 1024;
const MiB = 1024 * KiB;

/** The default options. */
export const defaults: Readonly<Required<ConnectTransportOptions>> = Object.freeze({
  connectTimeoutMs: 5_000,
  backoffMinMs: 50,
  backoffMaxMs: 1_000,
  pingIntervalMs: 2_000,
  pingTimeoutMs: 3_000,
  linkIdleMs: 60_000,
  sessionIdleMs: 10_000,
  sessionAgeMs: 3_600_000,
  sessionAgeGraceMs: 30_000,
  drainTimeoutMs: 500,
  maxQueuedMessages: 4_096,
  maxQueuedBytes: 16 * MiB,
  maxBatchBytes: MiB,
  maxMessageBytes: 16 * MiB,
  snapshotChunkBytes: 256 * KiB,
  snapshotStallMs: 30_000,
  maxInboundCalls: 256,
});

/** The longest delay that `setTimeout` supports. */
const timerMsMax = 2 ** 31 - 1;

const ranges: Readonly<Record<keyof ConnectTransportOptions, readonly [number, number]>> = {
  connectTimeoutMs: [1, timerMsMax],
  backoffMinMs: [1, timerMsMax],
  backoffMaxMs: [1, timerMsMax],
  pingIntervalMs: [1, timerMsMax],
  pingTimeoutMs: [1, timerMsMax],
  linkIdleMs: [1, timerMsMax],
  sessionIdleMs: [1, timerMsMax],
  // The limit leaves room for 10 % of jitter.
  sessionAgeMs: [1, 1_900_000_000],
  sessionAgeGraceMs: [1, timerMsMax],
  drainTimeoutMs: [0, timerMsMax],
  maxQueuedMessages: [1, 1_000_000],
  maxQueuedBytes: [KiB, 1024 * MiB],
  maxBatchBytes: [KiB, 256 * MiB],
  maxMessageBytes: [KiB, 256 * MiB],
  snapshotChunkBytes: [KiB, 4 * MiB],
  snapshotStallMs: [1, timerMsMax],
  maxInboundCalls: [1, 100_000],
};

/** Fills in the defaults. @throws {RangeError} naming the option that is out of range, with the value it got */
export function resolveOptions(options: ConnectTransportOptions = {}): Required<ConnectTransportOptions> {
  assertOptionNames("ConnectTransport", options, Object.keys(defaults));
  const resolved = { ...defaults, ...options };
  for (const [name, [min, max]] of Object.entries(ranges)) {
    // The cast restores the key type that Object.entries loses.
    const value = resolved[name as keyof typeof ranges];
    if (Number.isInteger(value) && value >= min && value <= max) continue;
    throw new RangeError(`expected ${name} to be an integer from ${min} to ${max}, got ${value}`);
  }
  const { backoffMinMs, backoffMaxMs, maxMessageBytes, maxQueuedBytes } = resolved;
  if (backoffMinMs > backoffMaxMs) {
    throw new RangeError(
      `expected backoffMinMs of at most backoffMaxMs (${backoffMaxMs}), got ${backoffMinMs}`,
    );
  }
  if (maxMessageBytes > maxQueuedBytes) {
    throw new RangeError(
      `expected maxMessageBytes of at most maxQueuedBytes (${maxQueuedBytes}), got ${maxMessageBytes}`,
    );
  }
  return resolved;
}
