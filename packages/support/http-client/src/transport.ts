import type { IncomingMessage, OutgoingHttpHeaders } from "node:http";
import { connect, type Socket } from "node:net";
import { InvalidInputError } from "@mon/base/internal";
import type { HttpClientConfig } from "@mon/config-file/internal";
import { dial } from "./dial.ts";
import { ConnectionPool, exchange, type Message, type Route } from "./exchange.ts";
import { failureText } from "./messages.ts";
import { configuredProxy, endpointOf } from "./proxy.ts";
import { basicCredentials, type TlsOptions, tlsOptionsOf, userOf } from "./secrets.ts";
import { connectSocks } from "./socks.ts";
import { contextKeyOf, startTls } from "./tls/handshake.ts";

/** How connections are made. */
export interface TransportOptions {
  /** Whether connections are kept for later requests, for up to 5 minutes. Default: false. */
  readonly keepsAlive?: boolean | undefined;
  /** A Unix socket to connect to, instead of the URL's host or a proxy. */
  readonly socketPath?: string | undefined;
}

/** Sends single requests, directly or through a proxy. Like Go's `http.Transport`, it knows nothing of redirects or authorization. */
export class Transport {
  readonly #config: Pick<HttpClientConfig, "tls" | "proxy">;
  readonly #socketPath: string | undefined;
  readonly #pool: ConnectionPool;

  constructor(config: Pick<HttpClientConfig, "tls" | "proxy">, options: TransportOptions = {}) {
    this.#config = config;
    this.#socketPath = options.socketPath;
    this.#pool = new ConnectionPool(options.keepsAlive ?? false);
  }

  /** Resolves when the response's headers have arrived. */
  async send(url: URL, message: Message): Promise<IncomingMessage> {
    const { signal } = message;
    signal.throwIfAborted();
    if (url.protocol !== "http:" && !isTls(url))
      throw new InvalidInputError(`expected an http or https URL, got the scheme ${url.protocol}`);
    const proxy = this.#socketPath === undefined ? configuredProxy(url, this.#config.proxy) : undefined;
    const tls = isTls(url) || (proxy && isTls(proxy)) ? await tlsOptionsOf(this.#config.tls) : {};
    // Many proxies allow CONNECT only to port 443, so plain HTTP is forwarded without a tunnel.
    const isForwarded = proxy !== undefined && !isSocks(proxy) && !isTls(url);
    const route = isForwarded ? this.#routeToProxy(proxy, tls, signal) : this.#route(url, proxy, tls, signal);
    const path = (isForwarded ? url.origin : "") + url.pathname + url.search;
    const headers = { host: url.host, ...message.headers, ...(isForwarded && proxyAuthorization(proxy)) };
    try {
      return await exchange(route, path, { ...message, headers }, this.#pool);
    } catch (cause) {
      if (proxy === undefined || signal.aborted) throw cause;
      throw new Error(`could not send through the proxy ${proxy.host}: ${failureText(cause)}`, { cause });
    }
  }

  /** Closes the pooled connections. */
  close(): void {
    this.#pool.destroy();
  }

  #route(server: URL, proxy: URL | undefined, tls: TlsOptions, signal: AbortSignal): Route {
    return {
      // A rotated certificate gets a new connection.
      key: [server.origin, proxy?.host, tls.servername, isTls(server) && contextKeyOf(tls)].join(" "),
      connect: async () => {
        const socket = await this.#open(server, proxy, tls, signal);
        return isTls(server) ? startTls(socket, endpointOf(server).host, tls, signal) : socket;
      },
    };
  }

  /** An HTTPS proxy is verified with the same authorities as the server, but under its own name. */
  #routeToProxy(proxy: URL, tls: TlsOptions, signal: AbortSignal): Route {
    const { servername: _name, checkServerIdentity: _check, ...unnamed } = tls;
    return this.#route(proxy, undefined, unnamed, signal);
  }

  async #open(server: URL, proxy: URL | undefined, tls: TlsOptions, signal: AbortSignal): Promise<Socket> {
    if (this.#socketPath !== undefined) return connectUnix(this.#socketPath);
    if (proxy === undefined) return dial(endpointOf(server), signal);
    if (isSocks(proxy)) return connectSocks(proxy, server, signal);
    const host = `${server.hostname}:${endpointOf(server).port}`;
    const headers = { host, ...this.#config.proxy?.connectHeaders, ...proxyAuthorization(proxy) };
    const message = { method: "CONNECT", headers, body: undefined, signal };
    const { statusCode, socket } = await exchange(this.#routeToProxy(proxy, tls, signal), host, message);
    if (statusCode === 200) return socket;
    socket.destroy();
    throw new Error(`it responded to CONNECT with the status ${statusCode}`);
  }
}

/** Connecting to a Unix socket succeeds or fails at once. */
function connectUnix(path: string): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket: Socket = connect({ path }, () => resolve(socket)).on("error", reject);
  });
}

function proxyAuthorization(proxy: URL): OutgoingHttpHeaders {
  const user = userOf(proxy);
  return user === undefined ? {} : { "proxy-authorization": `Basic ${basicCredentials(...user)}` };
}

function isSocks(proxy: URL): boolean {
  return proxy.protocol.startsWith("socks");
}

function isTls(url: URL): boolean {
  return url.protocol === "https:";
}
