import type { IncomingMessage, ServerResponse } from "node:http";
import {
  create,
  type DescMessage,
  fromBinary,
  type MessageShape,
  toBinary,
  toJsonString,
} from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { MessageError } from "@mon/proto/check";
import {
  type ExportMetricsServiceRequest,
  ExportMetricsServiceRequestSchema,
  ExportMetricsServiceResponseSchema,
  StatusSchema,
} from "@mon/proto/internal";
import {
  bodyTooLarge,
  decompressedBody,
  isBodyEncoding,
  Reservation,
  type Route,
  readBody,
  stopping,
} from "@mon/rpc";
import { checkedExport } from "./invalid-text.ts";
import { requestFromJson } from "./json-request.ts";
import type { MetricsExport } from "./metrics-service.ts";
import { countRefusal, numbersPerElement, type RequestLimits } from "./request-limits.ts";

/** Dependencies of {@link createMetricsRoute}. */
export interface MetricsRouteDeps extends RequestLimits {
  readonly metrics: MetricsExport;
}

type Format = "application/json" | "application/x-protobuf";

/** The HTTP status for each error code. Of these, senders retry only 503. */
const statuses: Partial<Record<Code, number>> = {
  [Code.InvalidArgument]: 400,
  [Code.PermissionDenied]: 403,
  [Code.ResourceExhausted]: 413,
  [Code.Unavailable]: 503,
};

/** Serves `POST /v1/metrics`, which is OTLP over HTTP in Protobuf or JSON. The response has the format of the request. */
export function createMetricsRoute(deps: MetricsRouteDeps): Route {
  return async (request, response, { caller }) => {
    const format = formatOf(request);
    if (format === undefined) {
      const message = "content-type: expected application/x-protobuf or application/json";
      response.writeHead(415, { "content-type": "text/plain; charset=utf-8" });
      response.end(`${message}\n`);
      deps.rejected("content_type", 1, { address: caller.address, message });
      return;
    }
    using reservation = new Reservation(deps.budget);
    try {
      const message = await bodyOf(request, deps.bodyBytesMax, reservation)
        .then((body) => messageOf(body, format, deps.elementsMax))
        .catch((error: unknown) => {
          if (error instanceof ConnectError) countRefusal(deps, error, caller.address);
          throw error;
        });
      const answer = await deps.metrics.take(message, caller);
      send(response, 200, format, ExportMetricsServiceResponseSchema, answer);
    } catch (error) {
      const { code, rawMessage } = ConnectError.from(error);
      const status = statuses[code];
      if (status === undefined) throw error;
      if (rawMessage === stopping().rawMessage)
        deps.rejected("restarting", 1, { address: caller.address, message: rawMessage });
      if (status === 503) response.setHeader("retry-after", 1);
      if (status === 413) response.setHeader("connection", "close");
      // Otherwise the rest of the body is discarded, so that the sender can use the connection again.
      else request.resume();
      send(response, status, format, StatusSchema, create(StatusSchema, { code, message: rawMessage }));
    }
  };
}

function formatOf({ headers }: IncomingMessage): Format | undefined {
  const type = headers["content-type"]?.split(";")[0]?.trim().toLowerCase();
  return type === "application/json" || type === "application/x-protobuf" ? type : undefined;
}

/**
 * @throws {ConnectError} RESOURCE_EXHAUSTED when the body is too large, INVALID_ARGUMENT when it cannot be decompressed, UNAVAILABLE
 *   when the byte budget is exhausted
 */
async function bodyOf(request: IncomingMessage, bytesMax: number, reservation: Reservation): Promise<Buffer> {
  const sent = await readBody(request, bytesMax, Buffer.allocUnsafe, reservation);
  if (sent === undefined) throw bodyTooLarge(bytesMax);
  const encoding = request.headers["content-encoding"] ?? "identity";
  if (encoding === "identity") return sent;
  if (isBodyEncoding(encoding)) return await decompressedBody(encoding, sent, bytesMax, reservation);
  throw new ConnectError(
    `content-encoding: expected gzip or zstd, got ${encoding.slice(0, 64)}`,
    Code.InvalidArgument,
  );
}

/** @throws {ConnectError} if the body is not an export request, or has too many elements */
function messageOf(body: Buffer, format: Format, elementsMax: number): ExportMetricsServiceRequest {
  const schema = ExportMetricsServiceRequestSchema;
  try {
    if (format === "application/json") return requestFromJson(body, elementsMax);
    return fromBinary(schema, checkedExport(body, elementsMax, numbersPerElement));
  } catch (error) {
    const isTooLarge = error instanceof MessageError && error.code === "MESSAGE_TOO_LARGE";
    const message = error instanceof Error ? error.message : String(error);
    throw new ConnectError(message, isTooLarge ? Code.ResourceExhausted : Code.InvalidArgument);
  }
}

function send<Desc extends DescMessage>(
  response: ServerResponse,
  status: number,
  format: Format,
  desc: Desc,
  message: MessageShape<Desc>,
): void {
  response.writeHead(status, { "content-type": format });
  response.end(format === "application/json" ? toJsonString(desc, message) : toBinary(desc, message));
}
