import { once } from "node:events";
import { createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, it } from "vitest";
import { readBody } from "../src/read-body.ts";

it("reads a body, and lets one that is too large be answered while it still comes", async () => {
  const server = createServer(async (sent, response) => {
    const body = await readBody(sent, 10);
    if (body === undefined) response.writeHead(413, { connection: "close" }).end("too large");
    else response.end(body);
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const answerTo = async (body: string, isWhole: boolean) => {
    const call = request({ host: "127.0.0.1", port, method: "POST" });
    call.write(body);
    if (isWhole) call.end();
    const [answer] = (await once(call, "response")) as [IncomingMessage];
    const result = [answer.statusCode, await text(answer)];
    call.destroy();
    return result;
  };
  expect(await answerTo("ten bytes.", true)).toEqual([200, "ten bytes."]);
  expect(await answerTo("eleven byte", false)).toEqual([413, "too large"]);
  server.close();
});
