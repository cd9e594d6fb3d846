import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

const entriesMax = 10_000;

/** Starts a cache server on a free port: `PUT /key` stores a value, and `GET /key` returns it. It knows no other server. */
export async function startServer(): Promise<{ server: Server; url: string }> {
  const values = new Map<string, string>();
  const server = createServer(async (request, response) => {
    const key = request.url!;
    if (request.method === "PUT") {
      const value = await text(request).catch(() => undefined); // The client may disconnect.
      if (value !== undefined) values.set(key, value);
      // A map iterates in the order of insertion, so this evicts the oldest entry.
      if (values.size > entriesMax) values.delete(values.keys().next().value!);
      response.writeHead(204).end();
    } else {
      response.writeHead(values.has(key) ? 200 : 404).end(values.get(key));
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}
