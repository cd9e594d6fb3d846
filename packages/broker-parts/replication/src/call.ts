import type { Clock } from "@mon/base";
import { ReplicationError } from "./errors.ts";
import type { PeerReply } from "./peer.ts";
import type { RingView } from "./ring-view.ts";

/** Makes a call, and rejects if no reply arrives within `timeoutMs`. A late reply is dropped. */
export function callWithin<Value>(
  clock: Clock,
  timeoutMs: number,
  call: () => Promise<Value>,
  timedOut?: () => void,
): Promise<Value> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimeout(() => {
      timedOut?.();
      reject(new ReplicationError("REPLICATION_PEER_SILENT", `no reply within ${timeoutMs} ms`));
    }, timeoutMs);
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
