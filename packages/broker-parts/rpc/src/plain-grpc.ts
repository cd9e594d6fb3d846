import type { Http2ServerRequest } from "node:http2";

/** Whether a call is plain gRPC over HTTP/2: binary, uncompressed, without a deadline. Connect serves all others. */
export function isPlainGrpc({ headers, method }: Http2ServerRequest): boolean {
  const type = headers["content-type"];
  const encoding = headers["grpc-encoding"];
  return (
    method === "POST" &&
    (type === "application/grpc" || type === "application/grpc+proto") &&
    (encoding === undefined || encoding === "identity") &&
    headers["grpc-timeout"] === undefined
  );
}
