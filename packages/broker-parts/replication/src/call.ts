import type { Clock } from "@mon/base/internal";
import { ReplicationError } from "./errors.ts";
import type { PeerReply } from "./peer.ts";
import type { RingView } from "./ring-view.ts";

/**
 * Makes a call, and rejects if no reply arrives within `timeoutMs`. A late reply is dropped.
 *
 * @param keepsWaiting - is asked each time that the timeout has passed, with the time so far
 */
export function callWithin<Value>(
  clock: Clock,
  timeoutMs: number,
  call: () => Promise<Value>,
  timedOut?: () => void,
  keepsWaiting?: (waitedMs: number) => boolean,
): Promise<Value> {
  return new Promise((resolve, reject) => {
    let waitedMs = 0;
    const expire = (): void => {
      waitedMs += timeoutMs;
      if (keepsWaiting?.(waitedMs)) {
        timer = clock.setTimeout(expire, timeoutMs);
        return;
      }
      timedOut?.();
      reject(new ReplicationError("REPLICATION_PEER_SILENT", `no reply within ${waitedMs} ms`));
    };
    let timer = clock.setTimeout(expire, timeoutMs);
    // The async wrapper turns a synchronous error, such as an unknown peer, into a rejection.
    const reply = (async () => call())();
    reply.then(
      (value) => {
        timer.cancel();
        resolve(value);
      },
      (error: unknown) => {
        timer.cancel();
        reject(ReplicationError.from(error));
      },
    );
  });
}

/**
 * Returns the value of a reply. If the peer sent newer rings instead, they are stored in `book`.
 *
 * @throws {ReplicationError} if the reply has no value
 */
export function valueIn<Value>(reply: PeerReply<Value>, book: RingView): Value {
  switch (reply.status) {
    case "ok":
      return reply.value;
    case "wrongEpoch":
      book.learn(reply.rings);
      throw new ReplicationError(
        "REPLICATION_WRONG_EPOCH",
        `that broker has a newer ring, of epoch ${reply.epoch}`,
      );
    case "unavailable":
      throw new ReplicationError("REPLICATION_PEER_UNAVAILABLE", reply.reason);
    default:
      return reply satisfies never;
  }
}
