import { type NodeRequest, pathOf } from "@mon/rpc";

/** A request, or a connection that failed before its first one. */
export interface Attempt {
  /** `package.Service/Method` or `POST /path`; absent if it is not known. */
  readonly operation?: string | undefined;
  readonly address: string | undefined;
}

/** The path of a call: `/package.Service/Method`. */
export const callPath: RegExp = /^\/\w[\w.]*\.\w+\/\w+$/;

export function operationOf(method: string | undefined, path: string): string {
  return callPath.test(path) ? path.slice(1) : `${method} ${path}`;
}

export function attemptOf(request: NodeRequest): Attempt {
  // Node detaches the socket from a request whose body was abandoned.
  return { operation: operationOf(request.method, pathOf(request)), address: request.socket?.remoteAddress };
}

/** Whether a request without a route looks like a write of samples. OpenTelemetry SDKs also send other signals by default. */
export function isMisdirectedWrite(request: NodeRequest): boolean {
  const { method, headers } = request;
  // A generated client does not mistype a path, but may call a method of a newer broker.
  if (method !== "POST" || "connect-protocol-version" in headers) return false;
  const path = pathOf(request);
  if (path.startsWith("/mon.v1.") && !path.startsWith("/mon.v1.MonitorService/")) return false;
  const hasSamples = /^application\/(x-protobuf|json|x-ndjson)/i.test(headers["content-type"] ?? "");
  return path.endsWith("/v1/metrics") || (hasSamples && !/\/(traces|logs|profiles|read)$/.test(path));
}
