import { HttpClient, readBody } from "@mon/http-client/internal";

/** The largest responses are ranges of 8 MiB. */
const responseBytesMax = 64 * 1_048_576;

let client: HttpClient | undefined;

/** Implements as much of `fetch` as the S3 client needs, on the same kind of connections as scrapes. It follows no redirect. */
export async function s3Fetch(
  url: string,
  { method = "GET", headers, body, signal }: RequestInit & { readonly signal: AbortSignal },
): Promise<Response> {
  client ??= new HttpClient(
    { followsRedirects: false, proxy: { fromEnvironment: usesProxy() } },
    { keepsAlive: true },
  );
  const response = await client.request(new URL(url), {
    method,
    headers: { "user-agent": "mon", ...Object.fromEntries(new Headers(headers)) },
    body:
      body instanceof Uint8Array
        ? body
        : body
          ? Buffer.from(await new Response(body).arrayBuffer())
          : undefined,
    signal,
  });
  const bytes = await readBody(response, responseBytesMax);
  // A response with status 204 may not have even an empty body.
  return new Response(bytes.length === 0 ? null : bytes, {
    status: response.statusCode ?? 0,
    headers: Object.entries(response.headers).map(([name, value]): [string, string] => [name, String(value)]),
  });
}

/** `HTTPS_PROXY` is often meant only for notifications, so it needs the switch that Node's own `fetch` needs. */
function usesProxy(): boolean {
  const { NODE_USE_ENV_PROXY, NODE_OPTIONS = "" } = process.env;
  return (
    NODE_USE_ENV_PROXY === "1" ||
    [...process.execArgv, ...NODE_OPTIONS.split(" ")].includes("--use-env-proxy")
  );
}
