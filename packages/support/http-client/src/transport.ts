import { once } from "node:events";
import http, { type ClientRequest, type IncomingMessage, type OutgoingHttpHeaders } from "node:http";
import https, { type RequestOptions } from "node:https";
import { isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { HttpClientConfig } from "@mon/config-file/http";
import { lookupHost } from "./blocked-pool.ts";
import { failureText } from "./messages.ts";
import { configuredProxy, endpointOf } from "./proxy.ts";
import { basicCredentials, type TlsOptions, tlsOptionsOf, userOf } from "./secrets.ts";
import { connectSocks } from "./socks.ts";

/** How connections are made. */
export interface TransportOptions {
  /** Whether connections are kept for later requests, for up to 5 minutes. Tunnels through a proxy are never kept. Default: false. */
  readonly keepsAlive?: boolean | undefined;
  /** A Unix socket to connect to, instead of the URL's host or a proxy. */
  readonly socketPath?: string | undefined;
}

/** A request as it is sent. Header names are in lower case. */
export interface Message {
  readonly method: string;
  readonly headers: OutgoingHttpHeaders;
  readonly body: string | Uint8Array | undefined;
  readonly signal: AbortSignal;
  readonly onSent?: (() => void) | undefined;
}

/** The idle timeout is Prometheus's, and the delay of TCP keep-alive probes is Go's. */
const poolOptions = { keepAlive: true, keepAliveMsecs: 15_000, timeout: 300_000 };

/** Sends single requests, directly or through a proxy. Like Go's `http.Transport`, it knows nothing of redirects or authorization. */
export class Transport {
  readonly #config: Pick<HttpClientConfig, "tls" | "proxy">;
  readonly #options: TransportOptions;
  readonly #pools = new Map<string, http.Agent>();

  constructor(config: Pick<HttpClientConfig, "tls" | "proxy">, options: TransportOptions = {}) {
    this.#config = config;
    this.#options = options;
  }

  /** Resolves when the response's headers have arrived. */
  async send(url: URL, message: Message): Promise<IncomingMessage> {
    message.signal.throwIfAborted();
    const { socketPath } = this.#options;
    const proxy = socketPath === undefined ? configuredProxy(url, this.#config.proxy) : undefined;
    const tls = isTls(url) || (proxy && isTls(proxy)) ? await tlsOptionsOf(this.#config.tls) : {};
    if (proxy === undefined)
      return this.#exchange(url, { ...tls, socketPath, path: pathOf(url), agent: this.#pool(url) }, message);
    try {
      const headers = { host: url.host, ...message.headers };
      return await this.#sendThrough(proxy, url, tls, { ...message, headers });
    } catch (cause) {
      if (message.signal.aborted) throw cause;
      throw new Error(`could not send through the proxy ${proxy.host}: ${failureText(cause)}`, { cause });
    }
  }

  /** Closes the pooled connections. */
  close(): void {
    for (const pool of this.#pools.values()) pool.destroy();
  }

  async #sendThrough(proxy: URL, url: URL, tls: TlsOptions, message: Message): Promise<IncomingMessage> {
    const isSocks = proxy.protocol.startsWith("socks");
    if (!isSocks && !isTls(url)) {
      // Many proxies allow CONNECT only to port 443, so plain HTTP is forwarded without a tunnel.
      const options = { ...proxyTls(proxy, tls), path: url.origin + pathOf(url), agent: this.#pool(proxy) };
      const headers = { ...message.headers, ...proxyAuthorization(proxy) };
      return this.#exchange(proxy, options, { ...message, headers });
    }
    const { signal } = message;
    const socket = await (isSocks ? connectSocks(proxy, url, signal) : this.#tunnel(proxy, url, tls, signal));
    const createConnection = (): Socket =>
      isTls(url) ? connectTls({ ...endpointOf(url), servername: serverNameOf(url), ...tls, socket }) : socket;
    try {
      return await this.#exchange(url, { path: pathOf(url), createConnection }, message);
    } catch (error) {
      socket.destroy();
      throw error;
    }
  }

  async #tunnel(proxy: URL, url: URL, tls: TlsOptions, signal: AbortSignal): Promise<Socket> {
    const path = `${url.hostname}:${endpointOf(url).port}`;
    const headers = { host: path, ...this.#config.proxy?.connectHeaders, ...proxyAuthorization(proxy) };
    const options = { ...proxyTls(proxy, tls), method: "CONNECT", path, headers, signal, agent: false };
    const [{ statusCode }, socket] = await once(createRequest(proxy, options).end(), "connect");
    if (statusCode === 200) return socket;
    socket.destroy();
    throw new Error(`it responded to CONNECT with the status ${statusCode}`);
  }

  #exchange(server: URL, options: RequestOptions, message: Message): Promise<IncomingMessage> {
    const { method, headers, body, signal, onSent } = message;
    return new Promise((resolve, reject) => {
      const request = createRequest(server, { ...options, method, headers });
      let response: IncomingMessage | undefined;
      // Node's own `signal` option stays on the socket, and would close it while it serves another request.
      const abort = (): void => void (response ?? request).destroy(signal.reason);
      signal.addEventListener("abort", abort);
      request.on("close", () => signal.removeEventListener("abort", abort));
      request.on("response", (received) => {
        response = received;
        resolve(received);
      });
      request.on("upgrade", (_, socket) => {
        socket.destroy();
        reject(new Error("the server switched to another protocol"));
      });
      request.on("error", (error) => {
        // A server may close an idle connection just as it is reused. A GET is safe to repeat.
        if (request.reusedSocket && method === "GET" && response === undefined && !signal.aborted)
          resolve(this.#exchange(server, { ...options, agent: false }, message));
        else reject(error);
      });
      if (signal.aborted) abort();
      else request.end(body, onSent);
    });
  }

  #pool(server: URL): http.Agent | false {
    if (!this.#options.keepsAlive) return false;
    const pool = this.#pools.get(server.protocol) ?? new (isTls(server) ? https : http).Agent(poolOptions);
    this.#pools.set(server.protocol, pool);
    return pool;
  }
}

function createRequest(server: URL, options: RequestOptions): ClientRequest {
  return (isTls(server) ? https : http).request({
    protocol: server.protocol,
    lookup: lookupHost,
    ...endpointOf(server),
    ...options,
  });
}

function proxyAuthorization(proxy: URL): OutgoingHttpHeaders {
  const user = userOf(proxy);
  return user === undefined ? {} : { "proxy-authorization": `Basic ${basicCredentials(...user)}` };
}

/** An HTTPS proxy is verified with the same authorities as the server, but under its own name. */
function proxyTls(proxy: URL, { checkServerIdentity: _, ...tls }: TlsOptions): TlsOptions {
  return { ...tls, servername: serverNameOf(proxy) };
}

function serverNameOf(url: URL): string {
  const { host } = endpointOf(url);
  return isIP(host) === 0 ? host : "";
}

function isTls(url: URL): boolean {
  return url.protocol === "https:";
}

function pathOf(url: URL): string {
  return url.pathname + url.search;
}
