/** The port refuses some requests before their route sees them. Their clients still expect the errors of that route's API. */
import { create, toBinary, toJsonString } from "@bufbuild/protobuf";
import { Code } from "@connectrpc/connect";
import { StatusSchema } from "@mon/proto/internal";

export interface RefusalBody {
  readonly contentType: string;
  readonly body: string | Uint8Array;
}

/** A request, as far as it decides the format of an error. */
export interface RefusedRequest {
  readonly path: string;
  readonly contentType: string | undefined;
}

export type RefusalStatus = 400 | 401 | 403 | 429 | 503;

const paths = {
  hosts: /^\/api\/v1\/hosts(?:\/|$)/,
  alertmanager: /^\/api\/v2\//,
  otlp: /^(?:\/api\/v1\/otlp)?\/v1\/metrics$/,
  /** The errors of the routes that transfer samples are plain text, as in Prometheus and VictoriaMetrics. */
  prometheus: /^\/api\/v1\/(?!(?:write|read|import|export)\b)/,
} as const;

/** The error of each status in Prometheus's API and in OTLP. */
const errors: Readonly<Record<RefusalStatus, { readonly errorType: string; readonly code: Code }>> = {
  400: { errorType: "bad_data", code: Code.InvalidArgument },
  401: { errorType: "unauthorized", code: Code.Unauthenticated },
  403: { errorType: "forbidden", code: Code.PermissionDenied },
  429: { errorType: "unavailable", code: Code.ResourceExhausted },
  503: { errorType: "unavailable", code: Code.Unavailable },
};

/** Returns the body of a refusal in the format of the route's own errors. */
export function refusalBody(
  { path, contentType }: RefusedRequest,
  status: RefusalStatus,
  message: string,
): RefusalBody {
  const { errorType, code } = errors[status];
  if (paths.hosts.test(path)) return jsonBody({ error: message });
  if (paths.alertmanager.test(path)) return jsonBody(message);
  if (paths.otlp.test(path)) {
    const error = create(StatusSchema, { code, message });
    return contentType?.toLowerCase().startsWith("application/json")
      ? { contentType: "application/json", body: toJsonString(StatusSchema, error) }
      : { contentType: "application/x-protobuf", body: toBinary(StatusSchema, error) };
  }
  return paths.prometheus.test(path)
    ? jsonBody({ status: "error", errorType, error: message })
    : textBody(message);
}

export function textBody(message: string): RefusalBody {
  return { contentType: "text/plain; charset=utf-8", body: `${message}\n` };
}

function jsonBody(value: unknown): RefusalBody {
  return { contentType: "application/json", body: JSON.stringify(value) };
}
