/** The parts of an HTTP/2 request that say which protocol it speaks. Node's `Http2ServerRequest` has them. */
export interface RequestHead {
  readonly method: string;
  /** The keys are in lower case. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
}

/** Whether a call is plain gRPC over HTTP/2: binary, uncompressed, without a deadline. Connect serves all others. */
export function isPlainGrpc({ headers, method }: RequestHead): boolean {
  const type = headers["content-type"];
  const encoding = headers["grpc-encoding"];
  return (
    method === "POST" &&
    (type === "application/grpc" || type === "application/grpc+proto") &&
    (encoding === undefined || encoding === "identity") &&
    headers["grpc-timeout"] === undefined
  );
}
