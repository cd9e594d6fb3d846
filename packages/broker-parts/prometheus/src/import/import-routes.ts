import type { IncomingMessage } from "node:http";
import { Code, ConnectError } from "@connectrpc/connect";
import type { RejectionDetail } from "@mon/intake";
import { type Route, type Routes, stopping } from "@mon/rpc";
import { extraLabelsOf } from "../extra-labels.ts";
import { parseEpochTime, readExposition } from "../formats/exposition.ts";
import { readJsonLines } from "../formats/json-lines.ts";
import { readNativeStream } from "../formats/native-stream.ts";
import { MalformedInput, type SeriesSamples } from "../formats/series-samples.ts";
import { Refusal, reasonsByStatus } from "../refusal.ts";
import { ImportTally, samplesWere } from "./import-tally.ts";
import type { Importer } from "./importer.ts";
import { discardBody, streamedBody } from "./streamed-body.ts";

/** Dependencies of {@link createImportRoutes}. */
export interface ImportRoutesDeps {
  readonly importer: Pick<Importer, "run">;
  /** Counts requests whose body cannot be read. */
  readonly rejected?: (reason: string, count: number, detail: RejectionDetail) => void;
  /** Whether retention rules are in force, which changes the advice for samples that are too old. */
  readonly hasRetentionRules?: () => boolean;
  /** The longest JSON line, after decompression. */
  readonly lineBytesMax: number;
  /** Milliseconds since the Unix epoch. */
  readonly now: () => number;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
}

/** The longest line of the text format, which holds a single sample. */
const textLineBytesMax = 262_144;

const statuses: Partial<Record<Code, number>> = {
  [Code.Unauthenticated]: 401,
  [Code.PermissionDenied]: 403,
  [Code.DeadlineExceeded]: 408,
};

/**
 * VictoriaMetrics's import API, which `vmctl` calls. The response is 204 only if no sample is rejected. Otherwise it says how many
 * were stored, and why the others were not. Repeating a request is safe.
 *
 * @see https://docs.victoriametrics.com/victoriametrics/single-server-victoriametrics/#how-to-import-time-series-data
 */
export function createImportRoutes(deps: ImportRoutesDeps): Routes {
  return {
    "POST /api/v1/import": importRoute(deps, (body) => readJsonLines(body, deps.lineBytesMax)),
    "POST /api/v1/import/native": importRoute(deps, (body, { tally }) =>
      readNativeStream(body, (samples) => {
        tally.filtered += samples;
      }),
    ),
    "POST /api/v1/import/prometheus": importRoute(deps, (body, { query }) =>
      readExposition(body, {
        defaultTimestampMs: timestampOf(query) ?? Math.floor(deps.now()),
        lineBytesMax: textLineBytesMax,
      }),
    ),
  };
}

/** Parses the body of a request in one format. */
type ReadBody = (
  body: AsyncIterable<Buffer>,
  request: { readonly query: URLSearchParams; readonly tally: ImportTally },
) => AsyncIterable<SeriesSamples>;

function importRoute(
  { importer, rejected, hasRetentionRules, now, draining }: ImportRoutesDeps,
  read: ReadBody,
): Route {
  return async (request, response, { caller }) => {
    const stop = new AbortController();
    const onDraining = (): void => stop.abort(stopping());
    if (draining.aborted) onDraining();
    draining.addEventListener("abort", onDraining);
    response.once("close", () => {
      draining.removeEventListener("abort", onDraining);
      stop.abort(new ConnectError("the sender has disconnected", Code.Canceled));
    });
    const tally = new ImportTally();
    let failure: Failure | undefined;
    try {
      const query = queryOf(request);
      const source = withLabels(
        read(streamedBody(request, stop.signal), { query, tally }),
        extraLabelsOf(query),
      );
      await importer.run(source, caller, tally, stop.signal);
    } catch (error) {
      failure = failureOf(error);
      const reason =
        failure.message === stopping().rawMessage ? "restarting" : reasonsByStatus[failure.status];
      if (reason !== undefined) rejected?.(reason, 1, { address: caller.address, message: failure.message });
      if (failure.status !== 408) await discardBody(request, stop.signal);
    }
    response.setHeaders(countHeaders(tally));
    const problems = [failure?.message ?? [], tally.problems(now(), hasRetentionRules?.())].flat();
    if (problems.length === 0) {
      response.writeHead(204).end();
      return;
    }
    const status = failure?.status ?? 400;
    const stored = `${samplesWere(tally.stored)} stored${failure === undefined ? "" : " before the import stopped"}`;
    if (status === 503) response.setHeader("retry-after", 1);
    if (!request.complete) response.setHeader("connection", "close");
    response.writeHead(status, { "content-type": "text/plain; charset=utf-8" });
    response.end(`${[...problems, stored].join("\n")}\n`);
  };
}

/** The counts are headers because `vmctl` requires status 204, which has no body. */
function countHeaders({ stored, duplicate, filtered, rejected }: ImportTally): Map<string, number> {
  return new Map([
    ["mon-samples-stored", stored],
    ["mon-samples-duplicate", duplicate],
    ["mon-samples-filtered", filtered],
    ["mon-samples-rejected", rejected.reduce((sum, { samples }) => sum + samples, 0)],
  ]);
}

interface Failure {
  readonly status: number;
  readonly message: string;
}

/** Converts an error to an HTTP status and a message. Internal errors are rethrown. */
function failureOf(error: unknown): Failure {
  if (error instanceof MalformedInput) {
    const remedy = error.suggestsEncoding
      ? "; the body probably has another encoding, such as UTF-16 or GBK: send it as UTF-8"
      : "";
    return { status: 400, message: error.message.replaceAll("\0", "\\u0000") + remedy };
  }
  if (error instanceof Refusal) return error;
  if (error instanceof ConnectError)
    return { status: statuses[error.code] ?? 503, message: error.rawMessage };
  throw error;
}

function queryOf({ url = "" }: IncomingMessage): URLSearchParams {
  return new URLSearchParams(url.slice(url.indexOf("?") + 1));
}

/** Parses the parameter `timestamp`, which applies to samples without their own. */
function timestampOf(query: URLSearchParams): number | undefined {
  const text = query.get("timestamp");
  try {
    return text ? parseEpochTime(text) : undefined;
  } catch (error) {
    throw error instanceof MalformedInput ? new Refusal(400, `timestamp: ${error.message}`) : error;
  }
}

/** Adds labels to each series. They replace existing labels with the same names. */
async function* withLabels(
  source: AsyncIterable<SeriesSamples>,
  extra: ReadonlyMap<string, string>,
): AsyncGenerator<SeriesSamples, void, void> {
  for await (const series of source)
    yield extra.size === 0
      ? series
      : { ...series, labels: [...series.labels.filter(([name]) => !extra.has(name)), ...extra] };
}
