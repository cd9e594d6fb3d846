import http, {
  type ClientRequest,
  type ClientRequestArgs,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { keepAliveDelayMs } from "./dial.ts";
import { hasSurplus, headBytesMax, normalizeNextHead } from "./response-head.ts";

/** A request as it is sent. Header names are in lower case. */
export interface Message {
  readonly method: string;
  readonly headers: OutgoingHttpHeaders;
  readonly body: string | Uint8Array | undefined;
  readonly signal: AbortSignal;
  readonly onSent?: (() => void) | undefined;
}

/** How a server is reached. */
export interface Route {
  /** Requests with the same key can use the same connection. */
  readonly key: string;
  /** Opens a connection, including any tunnel and TLS. */
  connect(): Promise<Socket>;
}

interface RoutedRequest extends ClientRequestArgs {
  readonly route: Route;
}

/** Prometheus keeps an idle connection for the same time. */
const idleMsMax = 300_000;

/** Opens connections by the route of each request, and optionally keeps them for later requests. */
export class ConnectionPool extends http.Agent {
  constructor(keepsAlive: boolean) {
    super(keepsAlive ? { keepAlive: true, keepAliveMsecs: keepAliveDelayMs, timeout: idleMsMax } : {});
  }

  override getName({ route }: RoutedRequest): string {
    return route.key;
  }

  /** As in Go, bytes that belong to no response end the connection. A script that sends them serves only one request. */
  override keepSocketAlive(socket: Socket): unknown {
    return !hasSurplus(socket) && super.keepSocketAlive(socket.on("data", closeSocket));
  }

  override reuseSocket(socket: Socket, request: ClientRequest): void {
    super.reuseSocket(socket.off("data", closeSocket), request);
  }

  override createConnection(
    { route }: RoutedRequest,
    done: (error: Error | null, socket: Duplex) => void,
  ): undefined {
    // Node expects no socket with an error, although its types do.
    route.connect().then((socket) => done(null, socket), done as (error: Error) => void);
  }
}

/** Sends a request, and resolves when the response's headers have arrived. After a CONNECT, the response's socket is the tunnel. */
export function exchange(
  route: Route,
  path: string,
  message: Message,
  pool: ConnectionPool = new ConnectionPool(false),
): Promise<IncomingMessage> {
  const { method, body, signal, onSent } = message;
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const request = createRequest({
      route,
      path,
      method,
      headers: wireHeaders(message.headers),
      agent: pool,
    });
    let response: IncomingMessage | undefined;
    // Node's own `signal` option stays on the socket, and would close it while it serves another request.
    const abort = (): void => void (response ?? request).destroy(signal.reason);
    signal.addEventListener("abort", abort);
    request.on("close", () => signal.removeEventListener("abort", abort));
    request.on("response", (received) => {
      response = received;
      resolve(received);
    });
    request.on("connect", resolve);
    request.on("upgrade", (_, socket) => {
      socket.destroy();
      reject(new Error("the server switched to another protocol"));
    });
    request.on("error", (error) => {
      // A server may close an idle connection just as it is reused. GET and HEAD are safe to repeat.
      const isSafe = method === "GET" || method === "HEAD";
      if (request.reusedSocket && isSafe && response === undefined && !signal.aborted)
        resolve(exchange(route, path, message));
      else reject(error);
    });
    // With a string as the body, Node would encode the headers a second time.
    request.end(typeof body === "string" ? Buffer.from(body) : body, onSent);
  });
}

function closeSocket(this: Socket): void {
  this.destroy();
}

function createRequest(options: RoutedRequest): ClientRequest {
  // The strict parser protects proxies from request smuggling. This client forwards nothing, and needs Go's tolerance for chunks.
  return http
    .request({ ...options, insecureHTTPParser: true, maxHeaderSize: headBytesMax })
    .on("socket", normalizeNextHead);
}

/** Spells names as Go does, since scripts compare them exactly, and encodes values in UTF-8. */
function wireHeaders(headers: OutgoingHttpHeaders): OutgoingHttpHeaders {
  const encode = (value: unknown): string => Buffer.from(String(value)).toString("latin1");
  const encoded: OutgoingHttpHeaders = {};
  for (const [name, value] of Object.entries(headers)) {
    if (value === undefined) continue;
    const canonical = name.replace(/(?:^|-)[a-z]/g, (start) => start.toUpperCase());
    encoded[canonical] = Array.isArray(value) ? value.map(encode) : encode(value);
  }
  return encoded;
}
