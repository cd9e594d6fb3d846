import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";

/** Where the server listens. */
export interface ListenAddress {
  /** An address of this machine, `0.0.0.0` or `::` for all; IPv6 without brackets. Empty means all, with IPv6 where the system has it. */
  readonly host: string;
  /** With 0, the system picks a free port. */
  readonly port: number;
}

/** An agent's identity. */
export interface Identity {
  readonly version: string;
  readonly hostId: string;
}

/** The versions of the protocol that this agent speaks. */
const protocol = { min: 1, max: 1 } as const;

/** The limits are tight because a legitimate request is short and arrives at once. */
const limits = {
  maxHeaderSize: 4_096,
  headersTimeout: 2_000,
  requestTimeout: 2_000,
  connectionsCheckingInterval: 1_000,
  keepAlive: false,
} as const;
const connectionsMax = 32;

/**
 * An HTTP server that lets a broker's network scan find the agent. `GET /identify` returns the agent's identity, and
 * `GET /readyz` serves readiness probes. The responses are public: callers need no token.
 */
export class IdentityServer {
  /** The id of the cluster that the agent reports to. It is empty until the agent has registered. */
  clusterId = "";
  readonly #server: Server;
  readonly #address: ListenAddress;

  /** @param readinessProblem - returns why the agent is not ready, or undefined if it is */
  constructor(
    address: ListenAddress,
    { version, hostId }: Identity,
    readinessProblem: () => string | undefined = () => undefined,
  ) {
    this.#address = address;
    this.#server = createServer(limits, (request, response) => {
      // Each connection serves one request, whose body is ignored.
      response.setHeader("connection", "close");
      if (request.method === "GET" && request.url === "/readyz") {
        const problem = readinessProblem();
        response.writeHead(problem === undefined ? 200 : 503, { "content-type": "text/plain" });
        response.end(`${problem ?? "ready"}\n`);
        return;
      }
      if (request.method !== "GET" || request.url !== "/identify") {
        response.writeHead(404).end();
        return;
      }
      const { clusterId } = this;
      const body = JSON.stringify({ agent: "mon-agent", version, hostId, clusterId, protocol });
      response.writeHead(200, {
        "content-type": "application/json",
        "content-length": Buffer.byteLength(body),
        "cache-control": "no-store",
        "x-content-type-options": "nosniff",
      });
      response.end(body);
    });
    this.#server.maxConnections = connectionsMax;
    this.#server.on("clientError", (_, socket) => socket.destroy());
  }

  /** @returns the port @throws the system's error, such as EADDRINUSE */
  async open(): Promise<number> {
    this.#server.listen(this.#address.port, this.#address.host);
    await once(this.#server, "listening");
    return (this.#server.address() as AddressInfo).port;
  }

  /** Closes the server and its open connections. It is safe to call before {@link open}, and more than once. */
  async close(): Promise<void> {
    if (!this.#server.listening) return;
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    await closed;
  }
}
