import { once } from "node:events";
import { createServer, request as forward } from "node:http";
import type { AddressInfo } from "node:net";

/** Starts a reverse proxy that serves `target` below `prefix` and nothing else. It does not redirect to add a trailing slash. */
export async function startPrefixingProxy(
  target: string,
  prefix: string,
): Promise<{ origin: string } & Disposable> {
  const server = createServer((request, response) => {
    const { url = "", method, headers } = request;
    if (!url.startsWith(prefix)) return void response.writeHead(404).end();
    const upstream = forward(target, { path: url.slice(prefix.length) || "/", method, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    request.pipe(upstream).on("error", () => response.destroy());
    response.on("close", () => upstream.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
