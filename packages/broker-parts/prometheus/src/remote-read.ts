import { once } from "node:events";
import type { ByteBudget } from "@mon/intake";
import type { SeriesSource } from "@mon/promql";
import type { ConcurrencyLimiter, Route } from "@mon/rpc";
import { readSnappy } from "./body.ts";
import { MalformedRequest } from "./proto-reader.ts";
import { readAnswer } from "./read-answer.ts";
import { readRequestOf } from "./read-request.ts";
import { Refusal } from "./refusal.ts";

/** What is stored, as one request reads it. */
export interface StoredSeries {
  readonly source: SeriesSource;
  /** What could not be read so far, for people. */
  readonly missing: () => readonly string[];
}

/** What remote read works with. */
export interface RemoteReadDeps {
  readonly open: () => Promise<StoredSeries>;
  /** With `wait`, a request waits for its turn. Without, it is refused while too many others run. */
  readonly limiter: Pick<ConcurrencyLimiter, "enter"> & Partial<Pick<ConcurrencyLimiter, "wait">>;
  /** Bounds what is under way of requests. */
  readonly budget: ByteBudget;
  /** Of one answer. */
  readonly samplesMax: number;
  readonly timeoutMs: number;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
  /** What an error of the limiter or the source is for the caller; undefined for one that is the broker's own fault. */
  readonly refusalOf: (error: unknown) => { readonly status: number; readonly message: string } | undefined;
}

const requestBytesMax = 262_144;
/** Of an answer: it is put in order before it is sent. */
const answerBytesMax = 67_108_864;

/**
 * `POST /api/v1/read`: Prometheus's remote read, as samples or as a stream of chunks. The protocol has no word for an incomplete answer:
 * when something is missing the request fails, and Prometheus shows why beside its own data.
 *
 * @see https://prometheus.io/docs/prometheus/latest/querying/remote_read_api/
 */
export function createRemoteRead(deps: RemoteReadDeps): Route {
  return async (request, response) => {
    const gone = new AbortController();
    response.once("close", () => gone.abort());
    const signal = AbortSignal.any([gone.signal, deps.draining, AbortSignal.timeout(deps.timeoutMs)]);
    let leave: (() => void) | undefined;
    try {
      await using body = await readSnappy(request, requestBytesMax, deps.budget);
      const wanted = readRequestOf(body.bytes);
      leave = (await deps.limiter.wait?.(signal)) ?? deps.limiter.enter();
      const { source, missing } = await deps.open();
      const { samplesMax } = deps;
      const answer = await readAnswer(source, wanted, { samplesMax, bytesMax: answerBytesMax, signal });
      const [reason] = missing();
      if (reason !== undefined) throw new Refusal(503, `some data cannot be read now: ${reason}`);
      response.writeHead(200, answer.headers);
      for (const piece of answer.pieces) {
        if (response.destroyed) return;
        if (!response.write(piece)) await once(response, "drain", { signal: gone.signal }).catch(() => {});
      }
      response.end();
    } catch (error) {
      const refusal = refusalOf(error, signal) ?? deps.refusalOf(error);
      if (refusal === undefined || response.headersSent) throw error;
      if (refusal.status === 503) response.setHeader("retry-after", 1);
      response.writeHead(refusal.status, { "content-type": "text/plain; charset=utf-8" });
      response.end(`${refusal.message}\n`);
    } finally {
      leave?.();
    }
  };
}

function refusalOf(error: unknown, signal: AbortSignal): Refusal | undefined {
  if (error instanceof Refusal) return error;
  if (error instanceof MalformedRequest) return new Refusal(400, error.message);
  if (!signal.aborted) return undefined;
  return new Refusal(503, "the query took too long, or this broker is stopping");
}
