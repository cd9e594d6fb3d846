import type { Clock } from "@mon/base";
import { ReplicationError } from "./errors.ts";
import type { PeerReply } from "./peer.ts";
import type { RingView } from "./ring-view.ts";

/** Calls, and rejects when no reply came in time; one that comes later is dropped. */
export function callWithin<Value>(
  clock: Clock,
  timeoutMs: number,
  call: () => Promise<Value>,
): Promise<Value> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimeout(() => {
      reject(new ReplicationError("REPLICATION_PEER_SILENT", `no reply within ${timeoutMs} ms`));
    }, timeoutMs);
    // An unknown peer is one that does not answer.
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

/** The value of a reply. Takes newer rings that a peer sends. @throws {ReplicationError} when there is none */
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
