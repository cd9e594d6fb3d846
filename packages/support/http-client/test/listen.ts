import { once } from "node:events";
import https from "node:https";
import type { AddressInfo, Server, Socket } from "node:net";
import { onTestFinished } from "vitest";

/** Runs a server on a free port until the test ends. */
export async function listen(
  server: Server,
): Promise<{ sockets: Set<Socket>; port: number; host: string; url: string }> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket) =>
    sockets.add(socket.on("error", () => {}).on("close", () => sockets.delete(socket))),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const { port } = server.address() as AddressInfo;
  const host = `127.0.0.1:${port}`;
  return { sockets, port, host, url: `${server instanceof https.Server ? "https" : "http"}://${host}` };
}
