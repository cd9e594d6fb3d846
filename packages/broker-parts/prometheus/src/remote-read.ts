import { once } from "node:events";
import type { ByteBudget } from "@mon/intake";
import type { SeriesSource } from "@mon/promql";
import type { ConcurrencyLimiter, Route } from "@mon/rpc";
import { readCompressed } from "./body.ts";
import { asSentByReplicas, type KnownReplicas } from "./ha/stored-labels.ts";
import { MalformedRequest } from "./proto-reader.ts";
import { readAnswer } from "./read-answer.ts";
import { readRequestOf } from "./read-request.ts";
import { Refusal } from "./refusal.ts";

/** One request's view of the stored series. */
export interface StoredSeries {
  readonly source: SeriesSource;
  /** Returns readable descriptions of the data that could not be read so far. */
  readonly missing: () => readonly string[];
}

/** Dependencies of {@link createRemoteRead}. */
export interface RemoteReadDeps {
  readonly open: () => Promise<StoredSeries>;
  /** With `wait`, a request waits for its turn. Without, it is refused while too many others run. */
  readonly limiter: Pick<ConcurrencyLimiter, "enter"> & Partial<Pick<ConcurrencyLimiter, "wait">>;
  /** With it, a replica of an HA pair finds the series that are stored without its label. */
  readonly haPairs?: KnownReplicas;
  /** Limits the bytes of request bodies in flight. */
  readonly budget: ByteBudget;
  /** Maximum number of samples in one response. */
  readonly samplesMax: number;
  readonly timeoutMs: number;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
  /** Maps an error of the limiter or the source to an HTTP status and a message. Returns undefined for an internal error. */
  readonly refusalOf: (error: unknown) => { readonly status: number; readonly message: string } | undefined;
}

/** A matcher may list 10,000 names. */
const requestBytesMax = 4_194_304;
/** Maximum size of a response. It is held in memory, because it must be sorted before it is sent. */
const answerBytesMax = 67_108_864;

/**
 * Serves `POST /api/v1/read`, Prometheus's remote read, with samples or with streamed chunks. The protocol cannot mark a
 * response as incomplete, so the request fails if data is missing. Prometheus then shows the reason next to its own data.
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
      await using body = await readCompressed(request, requestBytesMax, deps.budget);
      const wanted = readRequestOf(body.bytes);
      leave = (await deps.limiter.wait?.(signal)) ?? deps.limiter.enter();
      const { source, missing } = await deps.open();
      const { samplesMax } = deps;
      const sent = asSentByReplicas(source, deps.haPairs, samplesMax);
      const answer = await readAnswer(sent, wanted, { samplesMax, bytesMax: answerBytesMax, signal });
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
