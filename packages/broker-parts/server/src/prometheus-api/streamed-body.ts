import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { constants, createGzip, type Gzip } from "node:zlib";
import type { ApiError } from "@mon/query-node";
import { acceptsGzip, gzipOptions } from "@mon/rpc";

/** How long a client may take to read the final error message of a failed response. */
const abortMsMax = 5_000;

/** The body of a long response, with back-pressure, compressed if the client accepts gzip. The first write sends the headers. */
export class StreamedBody {
  /** Aborted when the response is closed, also by the client. */
  readonly closed: AbortSignal;
  readonly #response: ServerResponse;
  readonly #contentType: string;
  readonly #acceptsGzip: boolean;
  #gzip: Gzip | undefined;

  constructor(request: IncomingMessage, response: ServerResponse, contentType: string) {
    const closed = new AbortController();
    response.once("close", () => {
      closed.abort();
      this.#gzip?.destroy();
    });
    if (response.destroyed) closed.abort();
    this.closed = closed.signal;
    this.#response = response;
    this.#contentType = contentType;
    this.#acceptsGzip = acceptsGzip(request);
  }

  /** Resolves when more may be written, or when the client has gone. */
  async write(bytes: Uint8Array | string): Promise<void> {
    if (this.closed.aborted) return;
    if (!this.#response.headersSent) this.#begin();
    const target = this.#gzip ?? this.#response;
    // The wait fails only when the connection has ended, which `closed` shows.
    if (!target.write(bytes)) await once(target, "drain", { signal: this.closed }).catch(() => {});
  }

  /** @param last - the end of a body that has begun */
  end(last?: string): void {
    if (!this.closed.aborted) (this.#gzip ?? this.#response).end(last);
  }

  /** Sends a final message, and closes the connection so that the client sees that the body is incomplete. */
  async abort(text: string): Promise<void> {
    const close = (): void => this.#response.socket?.destroySoon();
    if (this.closed.aborted) return;
    // Node sends what was written in a later tick.
    if (this.#gzip === undefined) this.#response.write(text, close);
    else {
      this.#gzip.write(text);
      this.#gzip.flush(constants.Z_SYNC_FLUSH, () => setImmediate(close));
    }
    await once(this.#response, "close", { signal: AbortSignal.timeout(abortMsMax) }).catch(() =>
      this.#response.destroy(),
    );
  }

  #begin(): void {
    this.#response.writeHead(200, {
      "content-type": this.#contentType,
      "cache-control": "no-store",
      vary: "accept-encoding",
      ...(this.#acceptsGzip && { "content-encoding": "gzip" }),
    });
    if (!this.#acceptsGzip) return;
    this.#gzip = createGzip(gzipOptions);
    this.#gzip.on("error", () => this.#response.destroy()).pipe(this.#response);
  }
}

/** Sends an error as plain text, for endpoints that do not respond with Prometheus's JSON. */
export function refuseAsText(response: ServerResponse, { type, status, message }: ApiError): void {
  if (type === "unavailable") response.setHeader("retry-after", 1);
  response.writeHead(status, { "content-type": "text/plain; charset=utf-8" });
  response.end(`${message}\n`);
}
