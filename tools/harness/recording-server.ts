import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

/** An HTTP server on loopback that serves as both an exporter and a receiver of alerts. */
export interface RecordingServer extends Disposable {
  readonly port: number;
  /** The POST requests so far, with their JSON bodies. */
  readonly posts: readonly {
    readonly path: string;
    readonly headers: IncomingHttpHeaders;
    readonly body: unknown;
  }[];
}

/** Starts a server that responds to every request with `responseText`. */
export async function startRecordingServer(responseText: string): Promise<RecordingServer> {
  const posts: RecordingServer["posts"][number][] = [];
  const server = createServer(async (request, response) => {
    const { method, url: path = "", headers } = request;
    // A sender that is being stopped may abort its request.
    const body = await text(request).catch(() => "null");
    if (method === "POST") posts.push({ path, headers, body: JSON.parse(body) });
    response.end(responseText);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    port: (server.address() as AddressInfo).port,
    posts,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
