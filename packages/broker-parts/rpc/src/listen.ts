import type { AddressInfo, Server } from "node:net";
import type { Logger } from "@mon/runtime";

/** How often errors of connections are logged, in milliseconds. */
const errorIntervalMs = 10_000;

/**
 * Has a server listen. From then on errors of taking a connection are logged and end nothing: Linux reports those of the network
 * there, and a process that is out of file descriptors has some again later.
 *
 * @param port - 0 for any that is free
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
    logger.error({ address, port, err: error }, "could not take a connection");
  });
  // A TCP server's address is never a pipe's.
  return (server.address() as AddressInfo).port;
}
