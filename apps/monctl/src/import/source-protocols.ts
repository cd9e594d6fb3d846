import { InvalidInputError, isInvalidDocument } from "@mon/base/internal";
import {
  MalformedInput,
  readChunkedResponse,
  readJsonLines,
  readSampledResponse,
  remoteReadBody,
  type SeriesSamples,
} from "@mon/prometheus/formats";
import { MonctlError } from "../errors.ts";
import { formatSelector, type Selector } from "../selector.ts";
import { type TimeRange, within } from "./series-filters.ts";
import { requestSource, type SourceAccess, SourceError, shownUrl } from "./source-client.ts";

/** The options of one read from the source server. */
export interface ReadOptions {
  /** Whether the reader stops at the first sample. */
  readonly isProbe?: boolean;
}

/** Reads the selected samples in a range from a server. Throws {@link SourceError}. */
export type ReadRange = (range: TimeRange, options?: ReadOptions) => AsyncIterable<SeriesSamples>;

/** A server, and what to read from it. */
export interface SourceQuery {
  readonly access: SourceAccess;
  readonly selector: Selector;
  readonly signal: AbortSignal;
}

type Protocol = (
  query: SourceQuery,
  url: URL,
  range: TimeRange,
  options: ReadOptions,
) => AsyncIterable<SeriesSamples>;

/** The largest line of an export, and the largest response of remote read that is not streamed. */
const bytesMax = 268_435_456;

const protocols: readonly { readonly ending: string; readonly read: Protocol }[] = [
  { ending: "/export", read: readExport },
  { ending: "/read", read: readRemotely },
];

/**
 * Detects the protocol with which a server can be read. A URL that ends in `/export` or `/read` names that endpoint. Any other URL
 * is the root of an API, and both endpoints are tried under it.
 *
 * @throws {MonctlError}
 */
export async function connectSource(query: SourceQuery, nowMs: number): Promise<ReadRange> {
  const root = query.access.url.pathname.replace(/\/+$/, "");
  const named = protocols.filter(({ ending }) => root.endsWith(ending));
  const problems: SourceError[] = [];
  for (const { ending, read } of named.length > 0 ? named : protocols) {
    const url = new URL(query.access.url);
    url.pathname = named.length > 0 ? root : `${root.replace(/\/api\/v1$/, "")}/api/v1${ending}`;
    const readRange: ReadRange = (range, options = {}) =>
      within(namingErrors(url, read(query, url, range, options)), range);
    try {
      for await (const _ of readRange({ startMs: nowMs, endMs: nowMs }, { isProbe: true })) break;
      return readRange;
    } catch (error) {
      if (!(error instanceof SourceError) || error.status === undefined) throw error;
      problems.push(error);
    }
  }
  // A proxy may deny all paths except the one that it forwards, so a denial is reported only after both were tried.
  const denied = problems.find(({ code }) => code === "MONCTL_UNAUTHORISED");
  if (denied !== undefined) throw denied;
  throw new MonctlError(
    "MONCTL_FAILURE",
    `cannot read ${shownUrl(query.access.url)} by VictoriaMetrics's export or Prometheus's remote read`,
    {
      details: problems.map(({ message }) => message),
      hint: "give the root of its API, such as http://prometheus:9090, or the URL of the endpoint",
    },
  );
}

async function* namingErrors(
  url: URL,
  series: AsyncIterable<SeriesSamples>,
): AsyncGenerator<SeriesSamples, void, void> {
  try {
    yield* series;
  } catch (error) {
    // A server that fails after it has sent its status can only write the error into the body, which is then malformed.
    if (error instanceof MalformedInput)
      throw new SourceError(`${shownUrl(url)}: invalid response: ${error.message}`, 500);
    if (isInvalidDocument(error)) throw new SourceError(`${shownUrl(url)}: ${error.message}`, 413);
    throw error;
  }
}

async function* readExport(
  { access, selector, signal }: SourceQuery,
  endpoint: URL,
  { startMs, endMs }: TimeRange,
  { isProbe = false }: ReadOptions,
): AsyncGenerator<SeriesSamples, void, void> {
  const url = new URL(endpoint);
  url.searchParams.set("match[]", formatSelector(selector));
  // Send whole seconds, because servers round fractions differently. The caller drops samples outside the range.
  url.searchParams.set("start", String(Math.floor(startMs / 1_000)));
  url.searchParams.set("end", String(Math.floor(endMs / 1_000) + 1));
  // This makes VictoriaMetrics respond before it has found all blocks. Only probes use it, because it disables deduplication.
  if (isProbe) url.searchParams.set("reduce_mem_usage", "1");
  const { body } = await requestSource(access, url, { headers: { "accept-encoding": "gzip" }, signal });
  yield* readJsonLines(body, bytesMax);
}

async function* readRemotely(
  { access, selector, signal }: SourceQuery,
  url: URL,
  range: TimeRange,
): AsyncGenerator<SeriesSamples, void, void> {
  const matchers = selector.matchers.map(({ label, operator, value }) => ({ label, type: operator, value }));
  if (selector.name !== "") matchers.push({ label: "__name__", type: "=", value: selector.name });
  const headers = {
    "content-type": "application/x-protobuf",
    "content-encoding": "snappy",
    "accept-encoding": "snappy",
    "x-prometheus-remote-read-version": "0.1.0",
  };
  const { contentType, body } = await requestSource(access, url, {
    headers,
    body: remoteReadBody({ ...range, matchers }),
    signal,
  });
  if (contentType.startsWith("application/x-streamed-protobuf")) {
    yield* readChunkedResponse(body);
    return;
  }
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    if (bytes > bytesMax)
      throw new InvalidInputError(`expected a response of at most ${bytesMax} bytes, got more`);
    chunks.push(chunk);
  }
  // Prometheus sends no content type with a stream that has no frames.
  if (bytes > 0) yield* readSampledResponse(Buffer.concat(chunks), bytesMax);
}
