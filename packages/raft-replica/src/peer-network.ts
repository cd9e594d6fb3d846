import { hkdfSync } from "node:crypto";
import { once } from "node:events";
import {
  createSecureServer,
  createServer,
  type Http2Server,
  type Http2ServerRequest,
  type Http2ServerResponse,
  type SecureClientSessionOptions,
} from "node:http2";
import type { AddressInfo, Socket } from "node:net";
import { connectHttp2 } from "@mon/base/node";
import { RaftError, type RaftErrorCode } from "@mon/raft";
import { serverOptions } from "@mon/raft-connect";
import type { Address } from "./address.ts";

/** The path of the calls by which replicas manage their membership. Requests and responses are JSON. */
const callPath = "/mon.replica.v1/Call";
const bodyBytesMax = 256 * 1024;
/** Node supports a pre-shared key in TLS 1.3 only with a cipher that uses SHA-256. */
const pskOptions = { minVersion: "TLSv1.3", ciphers: "TLS_AES_128_GCM_SHA256" } as const;
const secretAdvice = "Check that it is a replica with the same secret";

type Response = { readonly value: unknown } | { readonly code: RaftErrorCode; readonly message: string };

/** The server of a replica, and its calls to other replicas. With a secret, all connections use TLS with a key derived from it. */
export class PeerNetwork {
  readonly server: Http2Server;
  /** The options of outgoing connections. */
  readonly tls: SecureClientSessionOptions | undefined;
  readonly #sockets = new Set<Socket>();

  constructor(secret: string | undefined) {
    if (secret === undefined) {
      this.server = createServer(serverOptions);
    } else {
      const psk = Buffer.from(hkdfSync("sha256", secret, "", "mon raft replica 1", 32));
      // The server has no certificate, so a client without the key cannot complete the handshake.
      this.server = createSecureServer({
        ...serverOptions,
        ...pskOptions,
        handshakeTimeout: 10_000,
        pskCallback: () => psk,
      });
      this.tls = {
        ...pskOptions,
        pskCallback: () => ({ psk, identity: "replica" }),
        // Node calls this only if the server has shown a certificate instead of using the key.
        checkServerIdentity: () => new Error("the server does not have the secret"),
      };
    }
    this.server.on("connection", (socket: Socket) => {
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
    });
  }

  urlOf(address: string): string {
    return `${this.tls === undefined ? "http" : "https"}://${address}`;
  }

  /** Listens, and returns the port. */
  async listen({ host, port }: Address): Promise<number> {
    await once(this.server.listen(port, host), "listening");
    return (this.server.address() as AddressInfo).port;
  }

  /** Serves the calls of other replicas. */
  serve(handle: (request: unknown) => Promise<unknown>): void {
    this.server.on("request", (request: Http2ServerRequest, response: Http2ServerResponse) => {
      if (request.url === callPath) {
        void respond(request, response, handle);
      } else if (!request.url.startsWith("/mon.v1.RaftService/")) {
        response.writeHead(404).end();
      }
    });
  }

  /** @throws {RaftError} the error of the other replica, or RAFT_UNREACHABLE */
  async call(address: string, request: object, signal: AbortSignal): Promise<unknown> {
    signal.throwIfAborted();
    const connection = connectHttp2(this.urlOf(address), this.tls ?? {});
    const abort = (): void => connection.destroy(new Error("it did not answer in time"));
    signal.addEventListener("abort", abort);
    let response: Response;
    try {
      // The stream fails with the same error.
      connection.session.on("error", () => {});
      const stream = connection.session.request({
        ":method": "POST",
        ":path": callPath,
        ":authority": address,
      });
      stream.end(JSON.stringify(request));
      response = await readJson(stream);
    } catch (cause) {
      const failure = ((cause as Error).cause ?? cause) as NodeJS.ErrnoException;
      const { code, message } = failure;
      const hint = code === "ECONNREFUSED" || signal.aborted ? "" : `. ${secretAdvice}`;
      throw (
        handshakeError(address, failure) ??
        new RaftError("RAFT_UNREACHABLE", `${address} cannot be reached: ${message.trim()}${hint}`, {
          cause,
        })
      );
    } finally {
      signal.removeEventListener("abort", abort);
      connection.destroy();
    }
    if ("value" in response) return response.value;
    throw new RaftError(response.code, response.message);
  }

  async close(): Promise<void> {
    if (!this.server.listening) return;
    const closed = once(this.server, "close");
    this.server.close();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }
}

/** Returns an error in place of one of OpenSSL, whose text does not tell that the secrets differ. For any other cause it returns undefined. */
export function handshakeError(peer: string, cause: unknown): RaftError | undefined {
  if (!String((cause as NodeJS.ErrnoException | undefined)?.code).startsWith("ERR_SSL_")) return undefined;
  const message = `${peer} cannot be reached: the TLS handshake failed. ${secretAdvice}`;
  return new RaftError("RAFT_UNREACHABLE", message, { cause });
}

async function respond(
  request: Http2ServerRequest,
  response: Http2ServerResponse,
  handle: (request: unknown) => Promise<unknown>,
): Promise<void> {
  let body: Response;
  try {
    body = { value: (await handle(await readJson(request))) ?? null };
  } catch (error) {
    const code = error instanceof RaftError ? error.code : "RAFT_MALFORMED";
    body = { code, message: (error as Error).message };
  }
  response.end(JSON.stringify(body));
}

async function readJson<Value extends object>(stream: AsyncIterable<Buffer>): Promise<Value> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of stream) {
    bytes += chunk.length;
    if (bytes > bodyBytesMax) throw new RangeError(`the message has more than ${bodyBytesMax} bytes`);
    chunks.push(chunk);
  }
  const value: unknown = JSON.parse(Buffer.concat(chunks).toString());
  if (typeof value !== "object" || value === null) throw new TypeError("the message is not an object");
  return value as Value;
}
