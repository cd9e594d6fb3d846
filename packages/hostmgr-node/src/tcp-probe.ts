import net from "node:net";
import { HostIoError } from "./errors.ts";

/** Connects, and closes the connection. @throws {HostIoError} HOST_IO_NO_ANSWER; or the signal's reason */
export function connectOnce(address: string, port: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) {
      reject(signal.reason);
      return;
    }
    const socket = net.connect({ host: address, port });
    const end = (): void => {
      signal.removeEventListener("abort", abort);
      // Node defers a reset until the socket is connected, which takes minutes to fail when the host drops packets.
      if (socket.connecting) socket.destroy();
      // After a normal close, thousands of sockets would stay in TIME_WAIT on this side. A reset avoids that.
      else socket.resetAndDestroy();
    };
    const abort = (): void => {
      end();
      reject(signal.reason);
    };
    signal.addEventListener("abort", abort, { once: true });
    socket.once("connect", () => {
      end();
      resolve();
    });
    socket.on("error", (error) => {
      end();
      reject(HostIoError.from(error));
    });
  });
}
