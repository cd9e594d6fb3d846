import type { IncomingMessage, ServerResponse } from "node:http";
import { Code, ConnectError } from "@connectrpc/connect";
import { parseDuration } from "@mon/promql/internal";
import { ApiError } from "@mon/query-node";
import type { Caller } from "@mon/rpc";
import { Parameters, timeMsMax } from "../prometheus-api/parameters.ts";
import { refuseAsText, StreamedBody } from "../prometheus-api/streamed-body.ts";
import type { ExportDeps } from "./export-deps.ts";
import { type ExportOrder, streamExport } from "./export-stream.ts";
import { JsonLinesFormat } from "./json-lines-format.ts";

/**
 * Serves `/api/v1/export`. A failure before the first chunk becomes an HTTP error. After that, the body ends with a line that
 * is not JSON, and the connection is closed without the terminating HTTP chunk.
 *
 * @see https://docs.victoriametrics.com/#how-to-export-data-in-json-line-format
 */
export async function answerExport(
  deps: ExportDeps,
  request: IncomingMessage,
  response: ServerResponse,
  caller: Pick<Caller, "assertAllowed">,
): Promise<void> {
  const body = new StreamedBody(request, response, "application/stream+json; charset=utf-8");
  try {
    using parameters = await Parameters.of(request);
    const order = orderOf(parameters, deps.clock.now(), body.closed);
    for await (const { bytes } of streamExport(deps, order)) {
      caller.assertAllowed();
      await body.write(bytes);
    }
    body.end();
  } catch (error) {
    const isLoss = error instanceof ConnectError && error.code === Code.DataLoss;
    const refusal = isLoss
      ? new ApiError("unavailable", error.rawMessage)
      : ApiError.from(error, deps.timeoutMs);
    if (response.headersSent) await body.abort(`error: ${refusal?.message ?? "internal error"}\n`);
    else if (refusal !== undefined) refuseAsText(response, refusal);
    if (refusal === undefined) throw error;
  }
}

function orderOf(parameters: Parameters, nowMs: number, signal: AbortSignal): ExportOrder {
  const selectors = [...parameters.texts("match[]"), ...parameters.texts("match")];
  if (selectors.length === 0)
    throw new ApiError(
      "bad_data",
      `missing parameter "match[]": to export all series, write match[]={__name__!=""}`,
    );
  if (parameters.text("format") !== "")
    throw new ApiError(
      "bad_data",
      `the parameter "format" is not supported: use monctl export for other formats`,
    );
  const rows = parameters.integer("max_rows_per_line", 0);
  return {
    selectors,
    range: {
      startMs: timeOf(parameters, "start", nowMs) ?? 0,
      endMs: timeOf(parameters, "end", nowMs) ?? timeMsMax,
    },
    createFormat: (descriptions) => new JsonLinesFormat(descriptions, rows > 0 ? rows : undefined),
    signal,
  };
}

/** Like VictoriaMetrics, this also reads milliseconds since 1970, and durations before now such as `-1h`. */
function timeOf(parameters: Parameters, name: string, nowMs: number): number | undefined {
  const text = parameters.text(name);
  if (text === "") return undefined;
  if (/^\d{13}$/.test(text)) return Number(text);
  const agoMs = /[a-z]$/.test(text) ? parseDuration(text.replace(/^(?:now)?-/, "")) : undefined;
  return agoMs === undefined ? parameters.time(name) : Math.round(nowMs) - agoMs;
}
