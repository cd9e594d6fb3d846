import { once } from "node:events";
import { type ClientRequest, createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it } from "vitest";
import { allowSlowBody, answerClientErrors } from "../src/client-error.ts";

it("a request whose body may be slow outlasts the server's timeout, which ends a later one", async () => {
  const timeouts = { headersTimeout: 500, requestTimeout: 500, connectionsCheckingInterval: 20 };
  await using server = createServer(timeouts, (incoming, response) => {
    if (incoming.url === "/slow") allowSlowBody(incoming);
    incoming.resume().on("end", () => response.end());
  });
  answerClientErrors(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const begin = async (
    path: string,
  ): Promise<{ sending: ClientRequest; status: Promise<number | undefined> }> => {
    const { port } = server.address() as AddressInfo;
    const sending = request({ host: "127.0.0.1", port, path, method: "POST", agent: false });
    const status = once(sending, "response").then(
      ([response]) => (response as IncomingMessage).resume().statusCode,
    );
    sending.write("a");
    await once(server, "request");
    return { sending, status };
  };
  const slow = await begin("/slow");
  const usual = await begin("/");
  expect(await usual.status).toBe(408);
  slow.sending.end();
  expect(await slow.status).toBe(200);
});
