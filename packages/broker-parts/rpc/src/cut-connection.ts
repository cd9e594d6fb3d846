import { Code, ConnectError } from "@connectrpc/connect";

/** The codes with which Node's streams fail when the other side has gone. */
const cutCodes =
  /^(ECONNRESET|EPIPE|ERR_STREAM_(DESTROYED|PREMATURE_CLOSE)|ERR_HTTP2_(INVALID_STREAM|STREAM_ERROR))$/;

/** The error of a call whose connection or stream was closed by the caller, or by a proxy. */
export function connectionCut(): ConnectError {
  return new ConnectError("the client has closed the connection", Code.Canceled);
}

/** Whether an error is that of a closed connection. It does not say which one, so check that the caller has gone. */
export function isCutError(error: unknown): boolean {
  return error instanceof Error && "code" in error && cutCodes.test(String(error.code));
}
