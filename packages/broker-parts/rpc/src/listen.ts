import type { AddressInfo, Server } from "node:net";
import type { Logger } from "@mon/runtime";

/** How often errors of connections are logged, in milliseconds. */
const errorIntervalMs = 10_000;

/**
 * Starts listening. Later errors from accepting a connection are logged and are not fatal, because they are transient: Linux
 * reports network errors there, and a process can run out of file descriptors for a while.
 *
 * @param port - 0 for any free port
 * @returns the port
 * @throws the error of `listen`, such as EADDRINUSE
 */
export async function listen(
  server: Pick<Server, "address" | "listen" | "on" | "off" | "once">,
  { address, port }: { readonly address: string; readonly port: number },
  logger: Pick<Logger, "error">,
): Promise<number> {
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(port, address, () => {
      server.off("error", reject);
      resolve();
    });
  });
  let loggedAtMs = Number.NEGATIVE_INFINITY;
  server.on("error", (error) => {
    const nowMs = performance.now();
    if (nowMs - loggedAtMs < errorIntervalMs) return;
    loggedAtMs = nowMs;
    logger.error({ address, port, err: error }, "could not accept a connection");
  });
  // `address()` returns a string only for pipes, and this is a TCP server.
  return (server.address() as AddressInfo).port;
}
