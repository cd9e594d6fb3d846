import { audiences } from "@mon/cluster";
import { encodeLabels, snappyLiteral, varint, writeHeaders } from "../queries/fleet/load.ts";
import { filled, type Step, type Subject, stepTimeoutMs } from "./step.ts";

interface Request {
  /** The method, and the path with its parameters. `$metric` and the like stand for the members of the subject. */
  readonly line: string;
  /** An object is sent as JSON. */
  readonly body?: (subject: Subject) => string | object;
  readonly isBulk?: true;
}

const get = (paths: readonly string[]): Request[] => paths.map((path) => ({ line: `GET ${path}` }));

export const readingRequests: readonly Request[] = [
  ...get(["/health", "/healthz", "/readyz", "/readyz/read", "/-/healthy", "/-/ready", "/metrics"]),
  ...get(
    [
      "openapi.json",
      "hosts",
      "hosts/$host",
      "query?query=sum by ($label) ($metric)",
      "query_range?query=sum by ($label) ($metric)&start=$hourAgo&end=$now&step=15",
      "query_exemplars?query=$metric",
      "series?match[]=$metric",
      "labels",
      "labels?start=$hourAgo&end=$now",
      "label/__name__/values",
      "label/instance/values",
      "format_query?query=$metric",
      "parse_query?query=$metric",
      "explain?query=sum($metric)",
      "export?match[]=$metric",
      "metadata",
      "status/tsdb",
      "status/buildinfo",
      "status/ha",
      "rules",
      "alerts",
      "targets",
      "scrape_pools",
    ].map((path) => `/api/v1/${path}`),
  ),
  ...get(["/federate?match[]=$metric"]),
  ...get(["status", "receivers", "alerts", "alerts/groups", "silences"].map((path) => `/api/v2/${path}`)),
  { line: "POST /api/v1/read", body: ({ metric }) => readRequest(metric) },
];

export const changingRequests: readonly Request[] = [
  { line: "POST /-/reload" },
  { line: "POST /api/v1/hosts", body: () => ({ hostId: "posted" }) },
  { line: "PATCH /api/v1/hosts/posted", body: () => ({ labels: { team: "web" } }) },
  { line: "DELETE /api/v1/hosts/posted" },
  { line: "POST /api/v1/write", body: () => writeRequest("written") },
  { line: "POST /v1/metrics", body: otlpRequest },
  { line: "POST /api/v1/otlp/v1/metrics", body: otlpRequest },
  {
    line: "POST /api/v1/import",
    body: () => ({
      metric: { __name__: "lines", instance: "imported" },
      values: [1],
      timestamps: [Date.now()],
    }),
  },
  { line: "POST /api/v1/import/prometheus", body: () => 'text{instance="imported"} 1\n' },
  { line: "POST /api/v2/alerts", body: () => [{ labels: { alertname: "Posted" } }] },
  { line: "POST /api/v2/silences", body: silence },
  { line: "GET /api/v2/silence/$silenceID" },
  { line: "DELETE /api/v2/silence/$silenceID" },
];

export const deletingRequests: readonly Request[] = [
  { line: "POST /api/v1/admin/tsdb/delete_series?match[]=$metric", isBulk: true },
  { line: "POST /api/v1/admin/tsdb/clean_tombstones", isBulk: true },
];

/** The routes that are not timed, by the reason. */
export const routesLeftOut: Readonly<Record<string, readonly string[]>> = {
  "They need access control": ["POST /session", "DELETE /session"],
  "It needs a file of VictoriaMetrics": ["POST /api/v1/import/native"],
};

/** Lists the routes that are neither timed nor left out with a reason. POST may stand for GET, and PUT for POST. */
export function forgottenRoutes(): string[] {
  const known = [...readingRequests, ...changingRequests, ...deletingRequests].map(({ line }) => line);
  known.push(...Object.values(routesLeftOut).flat());
  const sameAs: Readonly<Record<string, string>> = { POST: "GET", PUT: "POST" };
  return [...audiences.keys()].filter((operation) => {
    const [method = "", path] = operation.split(" ");
    if (path === undefined) return false;
    const isAlias = /^(PUT |POST .*(query|series|label|explain|export|status|federate))/.test(operation);
    const methods = isAlias ? `(${method}|${sameAs[method]})` : method;
    const pattern = new RegExp(`^${methods} ${path.replace("{key}", "[^/]+")}(\\?|$)`);
    return !known.some((line) => pattern.test(line));
  });
}

export function requestSteps(subject: Subject, requests: readonly Request[]): Step[] {
  const now = Math.floor(Date.now() / 1_000);
  const values = { ...subject, now, hourAgo: now - 3_600 };
  return requests.map(({ line, body, isBulk }) => ({
    name: line,
    isBulk,
    async run() {
      const [, method, path] = /^(\w+) (.*)/.exec(filled(line, values))!;
      const text = await request(method!, `${subject.httpUrl}${path}`, body?.(subject));
      if (text.startsWith('{"silenceID"')) Object.assign(values, JSON.parse(text));
      return undefined;
    },
  }));
}

/** @returns the body of the response. @throws unless the request has succeeded */
export async function request(method: string, url: string, body?: string | object): Promise<string> {
  const content = Buffer.isBuffer(body)
    ? { body: new Uint8Array(body), headers: writeHeaders }
    : typeof body === "object"
      ? { body: JSON.stringify(body), headers: { "content-type": "application/json" } }
      : { body: body ?? null };
  const response = await fetch(url, { method, ...content, signal: AbortSignal.timeout(stepTimeoutMs) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${text}`);
  return text;
}

function field(number: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(8 * number + 2), varint(content.length), content]);
}

/** Returns a remote write of one current sample. */
export function writeRequest(instance: string): Buffer {
  const labels = encodeLabels(Object.entries({ __name__: "probe", instance }));
  return snappyLiteral(field(1, labels, field(2, Buffer.of(0x10), varint(Date.now()))));
}

/** Returns a remote read of the last hour of a metric. */
function readRequest(metric: string): Buffer {
  const range = [Buffer.of(0x08), varint(Date.now() - 3_600_000), Buffer.of(0x10), varint(Date.now())];
  const matcher = field(3, field(2, Buffer.from("__name__")), field(3, Buffer.from(metric)));
  return snappyLiteral(field(1, ...range, matcher));
}

function otlpRequest(): object {
  const attributes = [{ key: "service.instance.id", value: { stringValue: "instrumented" } }];
  const metrics = [
    { name: "load", gauge: { dataPoints: [{ asDouble: 1, timeUnixNano: `${Date.now()}000000` }] } },
  ];
  return { resourceMetrics: [{ resource: { attributes }, scopeMetrics: [{ metrics }] }] };
}

function silence(): object {
  const [startsAt, endsAt] = [0, 3_600_000].map((ms) => new Date(Date.now() + ms).toISOString());
  const matchers = [{ name: "alertname", value: "Posted", isRegex: false }];
  return { matchers, startsAt, endsAt, createdBy: "benchmark", comment: "planned" };
}
