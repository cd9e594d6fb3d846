/**
 * The rule that decides whether a failing host is down, or only suspect.
 *
 * A broker cannot tell a dead host from one that it does not hear because of its own network or a stall. Guards that suppress
 * `down` for as long as such a doubt lasts also suppress it in a real outage. Here a doubt can therefore only delay `down`, and all
 * doubts share one deadline. All times are monotonic.
 */

/** Evidence that a host is down. */
export interface Failure {
  readonly kind: /** The host has refused the connection of a check, or has responded with an error. */
    | "answered"
    /** A check got no response. */
    | "unanswered"
    /** A check had failed, but its last run has passed, or this broker has not run it yet. */
    | "unverified"
    /** Reports or heartbeats have stopped. */
    | "silent";
  /** Since when the host has been suspect. */
  readonly sinceMs: number;
  /** The interval of the reports, heartbeats or check that failed. */
  readonly intervalMs: number;
  /** Whether the host is the broker's own machine. */
  readonly isLocal: boolean;
  /** For reports that come through a sender: whether its progress has passed the host's deadline. */
  readonly hasSenderPassed?: boolean | undefined;
}

/** What other brokers found when they ran a host's checks; `unknown` if they were not asked or cannot tell. */
export type PeerOpinion = "up" | "down" | "pending" | "unknown";

/** What a broker knows about its own ability to hear hosts. */
export interface BrokerView {
  readonly nowMs: number;
  /** The longest time for which a doubt keeps a host suspect. */
  readonly doubtTimeoutMs: number;
  /** Whether an administrator has confirmed that failing hosts are down. */
  readonly isForced: boolean;
  /** Whether the broker is a member of a cluster, and reaches neither peers nor hosts. */
  readonly isIsolated: boolean;
  /** No deadline expires before this time, because hosts must be able to return after an isolation. */
  readonly rejoinedMs: number;
  /** By when senders have reconnected after the broker was stalled, refused reports, or could not reach a peer. */
  readonly reconnectedMs: number;
  /** After this time, such an interruption was too short to explain a failure, whatever the host's interval. */
  readonly explainedUntilMs: number;
  /** Since when most hosts of a standalone broker have been failing; undefined if they are not. */
  readonly cutOffSinceMs: number | undefined;
  /** For how long a standalone broker has heard no host at all. It is 0 with peers, or with too few hosts to conclude anything. */
  readonly quietMs: number;
}

/** Why a failing host is suspect instead of down. */
export type DoubtReason = "unverified" | "isolated" | "unconfirmed" | "interrupted" | "sender" | "cut off";

/** After reconnecting, a sender is expected to report within this many intervals. */
export const returnedIntervals = 1.5;
const reconnectMsMax = 120_000;

/** Returns how long senders may take to reconnect after an outage of a broker. Their backoff is about as long as the outage was. */
export function reconnectMs(outageMs: number): number {
  return Math.min(outageMs, reconnectMsMax);
}

/** Whether an interruption of the broker explains that a host with this interval is silent. */
export function isInterrupted(
  {
    nowMs,
    reconnectedMs,
    explainedUntilMs,
  }: Pick<BrokerView, "nowMs" | "reconnectedMs" | "explainedUntilMs">,
  intervalMs: number,
): boolean {
  return nowMs <= Math.min(reconnectedMs + returnedIntervals * intervalMs, explainedUntilMs);
}

/** Decides whether a failing host is down now. It is a pure function, and the first condition that applies decides. */
export function decideDown(failure: Failure, opinion: PeerOpinion, view: BrokerView): "down" | DoubtReason {
  const { kind, sinceMs, intervalMs, isLocal } = failure;
  const { nowMs, doubtTimeoutMs, cutOffSinceMs } = view;
  if (kind === "answered" || view.isForced) return "down";
  // The next run of the check either confirms the failure or counts towards the recovery.
  if (kind === "unverified") return "unverified";
  // This is the only doubt without a deadline. The other members watch the hosts meanwhile.
  if (view.isIsolated && !isLocal) return "isolated";
  if (nowMs >= Math.max(sinceMs + doubtTimeoutMs, view.rejoinedMs)) return "down";

  if (opinion !== "unknown") return opinion === "down" ? "down" : "unconfirmed";
  if (isInterrupted(view, intervalMs)) return "interrupted";
  // A sender that makes progress also shows that the network works, however many of its hosts fail.
  if (failure.hasSenderPassed !== undefined) return failure.hasSenderPassed ? "down" : "sender";
  // The hosts of a mass failure share the deadline of the first one, so that they go down together.
  if (cutOffSinceMs !== undefined) return nowMs < cutOffSinceMs + doubtTimeoutMs ? "cut off" : "down";
  // When the network fails, the hosts with the shortest intervals fail before the others are overdue.
  return view.quietMs > intervalMs ? "cut off" : "down";
}
