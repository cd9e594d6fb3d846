import type { Server } from "node:net";
import type { TLSSocket } from "node:tls";
import { alignedInterval } from "@mon/runtime";

/** How long a client's reset may take to arrive, in milliseconds. */
const roundTripMsMax = 500;
/** The period of a timer, the gap between its ticks that counts as a stall, and how long a stall stays recent. */
const stall = { periodMs: 500, gapMsMin: 900, recentMs: 3_000 } as const;

/**
 * Reports the clients that read the server's certificate and then close the connection, as Node does instead of sending an alert.
 * TCP tells them from those that have given up earlier: a client resets a connection whose data it has not read. A proxy
 * reads on behalf of a client that has gone, so nothing is reported just after this process has stalled.
 */
export function onCloseAfterCertificate(server: Server, closed: (socket: TLSSocket) => void): void {
  const hasStalled = watchStalls(server);
  const watched = new WeakSet<TLSSocket>();
  // No other event yields the socket during its handshake. The first one occurs when the server responds.
  server.on("keylog", (_secret: Buffer, socket: TLSSocket) => {
    if (watched.has(socket)) return;
    watched.add(socket);
    const { allowHalfOpen } = socket;
    const awaitReset = (): void =>
      void setTimeout(() => {
        // A connection that was reset has no peer.
        if (!socket.destroyed && socket.remoteAddress !== undefined && !hasStalled()) closed(socket);
        socket.destroy();
      }, roundTripMsMax);
    socket.allowHalfOpen = true;
    socket.once("end", awaitReset).prependOnceListener("secure", () => {
      socket.off("end", awaitReset).allowHalfOpen = allowHalfOpen;
    });
  });
}

/** Returns a function that says whether the event loop has recently stalled. */
function watchStalls(server: Server): () => boolean {
  let tickedAtMs = performance.now();
  let stalledAtMs = Number.NEGATIVE_INFINITY;
  const tick = (): void => {
    const nowMs = performance.now();
    if (nowMs - tickedAtMs >= stall.gapMsMin) stalledAtMs = nowMs;
    tickedAtMs = nowMs;
  };
  server.once("listening", () => {
    tickedAtMs = performance.now();
    server.once("close", alignedInterval(tick, stall.periodMs));
  });
  return () => {
    tick();
    return tickedAtMs - stalledAtMs < stall.recentMs;
  };
}
