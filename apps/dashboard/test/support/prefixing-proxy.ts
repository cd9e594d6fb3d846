import { once } from "node:events";
import { createServer, request as forward, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";

/**
 * Starts a reverse proxy that serves `target` below `prefix` and nothing else. It does not redirect to add a trailing slash.
 *
 * @param target - several targets take turns
 * @param intercept - may end a response instead of the target
 */
export async function startPrefixingProxy(
  target: string | readonly string[],
  prefix: string,
  intercept?: (request: IncomingMessage, response: ServerResponse) => void,
): Promise<{ origin: string } & Disposable> {
  const targets = [target].flat();
  let turn = 0;
  const server = createServer((request, response) => {
    const { url = "", method, headers } = request;
    intercept?.(request, response);
    if (response.writableEnded) return;
    if (!url.startsWith(prefix)) return void response.writeHead(404).end();
    const upstream = forward(
      targets[turn++ % targets.length]!,
      { path: url.slice(prefix.length) || "/", method, headers },
      (answer) => answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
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
