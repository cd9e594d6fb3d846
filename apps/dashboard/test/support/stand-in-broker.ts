import { readFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import { join } from "node:path";
import type { ConnectRouter } from "@connectrpc/connect";
import { connectNodeAdapter } from "@connectrpc/connect-node";
import { AccessService } from "@mon/proto";

const types: Record<string, string> = { js: "text/javascript", css: "text/css", svg: "image/svg+xml" };

/** A fake broker, for states that are hard to cause in a real one or do not last. */
export class StandInBroker {
  readonly #server: Server;

  /**
   * @param pageDir - the built page
   * @param routes - the services that it implements
   * @param promqlAnswer - its response to each range query in PromQL
   */
  constructor(pageDir: string, routes: (router: ConnectRouter) => void, promqlAnswer?: object) {
    const calls = connectNodeAdapter({
      routes: (router) => {
        const caller = { isOpen: true, mayRead: true, mayWrite: true, mayOperate: true, mayAdminister: true };
        routes(router.service(AccessService, { getCaller: () => caller }));
      },
    });
    this.#server = createServer((request, response) => {
      const path = new URL(request.url ?? "/", "http://page").pathname;
      if (path.startsWith("/mon.v1.")) {
        calls(request, response);
        return;
      }
      if (path === "/api/v1/query_range" && promqlAnswer !== undefined) {
        response.end(JSON.stringify(promqlAnswer));
        return;
      }
      const file = path === "/" ? "index.html" : path;
      readFile(join(pageDir, file)).then(
        (bytes) => {
          response.setHeader("content-type", types[file.split(".").at(-1)!] ?? "text/html");
          response.end(bytes);
        },
        () => response.writeHead(404).end(),
      );
    });
  }

  async start(): Promise<string> {
    await new Promise<void>((resolve) => this.#server.listen(0, "127.0.0.1", resolve));
    const address = this.#server.address();
    if (address === null || typeof address === "string") throw new Error("expected a port, got none");
    return `http://127.0.0.1:${address.port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise<void>((resolve) => this.#server.close(() => resolve()));
  }
}
