import { once } from "node:events";
import http from "node:http";
import type { AddressInfo } from "node:net";

/** Fake agents on loopback addresses. All use the same port, which the system picks. */
export interface TestAgents extends AsyncDisposable {
  readonly port: number;
  /** The total number of accepted connections. */
  readonly accepted: number;
}

/** Returns the response of the agent at an address. A string is sent verbatim, and undefined means no response. */
export type AgentAnswer = (address: string) => object | string | undefined;

/**
 * Starts fake agents.
 *
 * @param answer - by default, each agent has no cluster and derives its host id from its address
 */
export async function agentsAt(
  addresses: readonly string[],
  answer: AgentAnswer = agentOf,
): Promise<TestAgents> {
  const servers: http.Server[] = [];
  let port = 0;
  let accepted = 0;
  for (const address of addresses) {
    const server = http.createServer((request, response) => {
      const said = request.url === "/identify" ? answer(address) : "elsewhere";
      if (said === undefined) return;
      response.end(typeof said === "string" ? said : JSON.stringify(said));
    });
    server.on("connection", () => accepted++);
    server.listen(port, address);
    await once(server, "listening");
    port = (server.address() as AddressInfo).port;
    servers.push(server);
  }
  return {
    port,
    get accepted() {
      return accepted;
    },
    async [Symbol.asyncDispose]() {
      for (const server of servers) server.closeAllConnections();
      await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
    },
  };
}

/** Returns the `/identify` response of a current agent at an address. */
export function agentOf(address: string): object {
  return {
    agent: "mon-agent",
    version: "0.1.0",
    hostId: `host-${address}`,
    clusterId: "",
    protocol: { min: 1, max: 1 },
  };
}
