import { Code, ConnectError } from "@connectrpc/connect";
import { errorToJsonBytes } from "@connectrpc/connect/protocol-connect";
import { type NodeRequest, type NodeResponse, pathOf } from "./node-request.ts";

/**
 * Refuses a call before it reaches a service, in the caller's protocol: with a gRPC status, or a Connect error in JSON. If the
 * response has already begun, it is aborted.
 */
export function refuseCall(
  { headers }: NodeRequest,
  response: NodeResponse,
  status: number,
  error: ConnectError,
): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const type = headers["content-type"] ?? "";
  if (type.startsWith("application/grpc")) {
    // gRPC clients attribute any other status than 200 to a proxy, and drop the message.
    response.setHeader("content-type", type);
    response.setHeader("grpc-status", String(error.code));
    response.setHeader("grpc-message", encodeURIComponent(error.rawMessage));
    response.end();
    return;
  }
  response.statusCode = status;
  response.setHeader("content-type", "application/json");
  response.end(errorToJsonBytes(error, undefined));
}

/** Refuses a call of an unknown method. */
export function refuseUnknown(request: NodeRequest, response: NodeResponse): void {
  const name = pathOf(request).slice(1, 256);
  refuseCall(request, response, 404, new ConnectError(`no such method: ${name}`, Code.Unimplemented));
}
