import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";

/** A server on loopback that counts its callers. */
export class LoopbackServer implements AsyncDisposable {
  readonly port: number;
  readonly #server: Server;
  connections = 0;

  private constructor(server: Server) {
    this.#server = server;
    this.port = (server.address() as AddressInfo).port;
    server.on("connection", () => this.connections++);
  }

  /** @param port - 0 for one that the system picks */
  static async start(address: string, port: number, listener: RequestListener): Promise<LoopbackServer> {
    const server = createServer(listener);
    server.listen(port, address);
    await once(server, "listening");
    return new LoopbackServer(server);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    await closed;
  }
}

/** Returns a handler that responds like an agent's identity server. */
export function agentOf(hostId: string, said: object = {}): RequestListener {
  const identity = { agent: "mon-agent", version: "0.1.0", clusterId: "", protocol: { min: 1, max: 1 } };
  return (_request, response) => response.end(JSON.stringify({ ...identity, hostId, ...said }));
}
