import http from "node:http";
import { writeHeaders } from "../queries/fleet/load.ts";
import type { Query } from "./queries.ts";

const timeoutMs = 60_000;
/** How much of a response is searched for an empty result at its start, and for warnings at its end. */
const searched = { headBytes: 200, tailBytes: 16_384 } as const;

/** The outcome of a request. */
export type Reply =
  | { readonly failure: string }
  | { readonly ms: number; readonly chunks: readonly Buffer[] };

/** Sends requests on as many connections as they need, and never retries. It does not parse responses, to save CPU time. */
export class Client implements Disposable {
  readonly #url: string;
  readonly #agent = new http.Agent({ keepAlive: true, timeout: 3_000 });

  constructor(url: string) {
    this.#url = url;
  }

  write(body: Buffer): Promise<Reply> {
    return this.send("/api/v1/write", body);
  }

  query({ text, hours, stepSeconds }: Query, endSeconds: number): Promise<Reply> {
    const range = `start=${endSeconds - hours * 3_600}&end=${endSeconds}&step=${stepSeconds}`;
    return this.send(`/api/v1/query_range?query=${encodeURIComponent(text)}&${range}`);
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }

  /** Sends a GET, or a POST if there is a body. */
  send(path: string, body?: Buffer): Promise<Reply> {
    const startMs = performance.now();
    const options = {
      agent: this.#agent,
      signal: AbortSignal.timeout(timeoutMs),
      ...(body && { method: "POST", headers: writeHeaders }),
    };
    return new Promise((resolve) => {
      const fail = ({ message }: Error): void => resolve({ failure: message });
      const request = http.request(this.#url + path, options, (response) => {
        const chunks: Buffer[] = [];
        response.on("data", (chunk) => chunks.push(chunk)).on("error", fail);
        response.on("end", () => {
          const failure = failureOf(response.statusCode!, chunks);
          resolve(failure === undefined ? { ms: performance.now() - startMs, chunks } : { failure });
        });
      });
      request.on("error", fail).end(body);
    });
  }
}

/** Returns why a response counts as failed. mon marks a partial response with warnings, and VictoriaMetrics with `isPartial`. */
export function failureOf(status: number, chunks: readonly Buffer[]): string | undefined {
  const bytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  const head = Buffer.concat(chunks, Math.min(bytes, searched.headBytes)).toString();
  if (status >= 300) return `${status} ${head.trim()}`;
  if (head.includes('"result":[]')) return "empty result";
  if (head.includes('"isPartial":true')) return "partial response";
  const tail = tailOf(chunks);
  const at = tail.indexOf('warnings":');
  return at === -1 ? undefined : `partial response: "${tail.toString("utf8", at, at + searched.headBytes)}`;
}

function tailOf(chunks: readonly Buffer[]): Buffer {
  const parts: Buffer[] = [];
  for (let i = chunks.length - 1, left: number = searched.tailBytes; i >= 0 && left > 0; i--) {
    parts.unshift(chunks[i]!.subarray(-left));
    left -= chunks[i]!.length;
  }
  return Buffer.concat(parts);
}
