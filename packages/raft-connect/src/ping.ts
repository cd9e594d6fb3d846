import type { Http2Session } from "node:http2";
import type { Clock, Timer } from "@mon/raft";

/** The keepalive settings of a session. */
export interface PingTimes {
  readonly pingIntervalMs: number;
  readonly pingTimeoutMs: number;
  /** How long open streams may continue after a GOAWAY. Default `pingTimeoutMs`. */
  readonly sessionAgeGraceMs?: number;
}

/**
 * Pings a session until it is closed, and destroys it when a ping is not acknowledged in time.
 *
 * After a timeout, pending I/O is processed first, because in a process that stalled the acknowledgement may be waiting.
 */
export function keepPinging(
  session: Http2Session,
  { pingIntervalMs, pingTimeoutMs, sessionAgeGraceMs = pingTimeoutMs }: PingTimes,
  clock: Clock,
): void {
  let timer: Timer;
  const wait = (): void => {
    timer = clock.setTimeout(ping, pingIntervalMs);
  };
  const ping = (): void => {
    // The session is already shutting down and only waits for its socket to close.
    if (session.destroyed) return;
    if (session.closed) {
      // Node sends no pings after a GOAWAY, so only a deadline can end the session of a dead peer.
      const expired = new Error(`streams were still open ${sessionAgeGraceMs} ms after a GOAWAY`);
      timer = clock.setTimeout(() => session.destroy(expired), sessionAgeGraceMs);
      return;
    }
    const error = new Error(`no answer to a ping within ${pingTimeoutMs} ms`);
    timer = clock.setTimeout(() => {
      timer = clock.setImmediate(() => session.destroy(error));
    }, pingTimeoutMs);
    session.ping((failure) => {
      // A ping that fails means that the session is closing.
      if (failure !== null || session.destroyed) return;
      timer.cancel();
      wait();
    });
  };
  session.once("close", () => timer.cancel());
  wait();
}
