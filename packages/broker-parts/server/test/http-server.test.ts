import { once } from "node:events";
import { Agent, get, type IncomingMessage, type ServerResponse } from "node:http";
import { expect, it } from "vitest";
import { HttpServer, type HttpServerDeps } from "../src/ports/http-server.ts";

it("tells a caller whose request is in flight at closing not to reuse the connection (D6)", async () => {
  const begun = Promise.withResolvers<void>();
  const mayAnswer = Promise.withResolvers<void>();
  const rpc = {
    start() {},
    stop() {},
    serves: () => true,
    async handle(_request: IncomingMessage, response: ServerResponse): Promise<void> {
      begun.resolve();
      await mayAnswer.promise;
      response.end();
    },
  };
  const server = new HttpServer(
    {
      rpc: rpc as unknown as HttpServerDeps["rpc"],
      page: { serve: () => false },
      routes: {},
      admit: () => expect.unreachable(),
      hostNames: [],
      logger: { debug() {}, info() {}, warn() {}, error() {}, fatal() {} },
    },
    { connectionsMax: 1, connectionsPerAddressMax: 1 },
    undefined,
  );
  const port = await server.listen("127.0.0.1", 0);
  const request = get({ host: "127.0.0.1", port, agent: new Agent({ keepAlive: true }) });
  await begun.promise;
  const closed = server.close();
  mayAnswer.resolve();
  const [answer] = (await once(request, "response")) as [IncomingMessage];
  answer.resume();
  await closed;
  expect([answer.statusCode, answer.headers.connection]).toEqual([200, "close"]);
});
