import type { ServerResponse } from "node:http";
import { Code, ConnectError } from "@connectrpc/connect";
import type { Host } from "@mon/hostmgr/hosts";
import type { QuerySource } from "@mon/query";
import type { Route, Routes } from "@mon/rpc";
import { StoreError } from "@mon/store";
import { hostsWithoutRuleIds } from "@mon/store/internal";
import type * as z from "zod";
import type { HostActivity } from "../host-event-message.ts";
import type { HostRegistrar } from "../host-registrar.ts";
import { HostRequestError, type HostRequestErrorCode } from "../host-request-error.ts";
import { type HostRow, hostRows } from "../host-rows.ts";
import type { errorSchema, hostListSchema, hostSchema, registeredSchema } from "./answers.ts";
import { HostFilter } from "./host-filter.ts";
import { BodyError, readJson, sendJson } from "./json.ts";
import { openApiDocument } from "./openapi.ts";

/** Dependencies of {@link hostRoutes}. */
export interface HostRoutesDeps {
  /** The broker's version, as semver. */
  readonly version: string;
  readonly source: QuerySource;
  /** Knows the heartbeats that this broker received. */
  readonly liveness: { lastHeartbeatMs(hostId: string): number };
  readonly watch: {
    readonly hosts: Iterable<Host>;
    find(key: string): Promise<Host | undefined>;
    ownerOf(key: string): string;
    activityOf(keys: readonly string[]): Promise<ReadonlyMap<string, HostActivity>>;
  };
  readonly registrar: HostRegistrar;
  /** The largest request body, in bytes. */
  readonly bodyBytesMax: number;
}

const pageMax = 10_000;
/** When to retry after a 503. */
const retryAfterSeconds = 1;

/** The routes of `/api/v1/hosts`, and the OpenAPI document that describes them. */
export function hostRoutes(deps: HostRoutesDeps): Routes {
  const { version, watch, registrar, bodyBytesMax } = deps;
  let document: object | undefined;
  const routes: Routes = {
    "GET /api/v1/openapi.json": async (_request, response) => {
      document ??= openApiDocument(version);
      sendJson(response, 200, document);
    },

    /** See {@link HostFilter} for the query parameters. */
    "GET /api/v1/hosts": async ({ url }, response) => {
      const query = new URL(url ?? "", "http://localhost").searchParams;
      sendJson(response, 200, await listed(deps, query));
    },

    "GET /api/v1/hosts/{key}": async (_request, response, { key }) => {
      const host = await watch.find(key);
      if (host === undefined)
        throw new HostRequestError("unknown", {
          field: "key",
          problem: `host ${key.slice(0, 128)} is not watched`,
          value: key,
        });
      sendJson(response, 200, answerOf(host, watch.ownerOf(key)));
    },

    "POST /api/v1/hosts": async (request, response, { caller }) => {
      const sent = await readJson(request, bodyBytesMax);
      const signal = closeSignalOf(response);
      const { key: hostId, expiresAtMs = null } = await registrar.register(sent, caller, signal);
      sendJson(response, 200, { hostId, expiresAtMs } satisfies z.infer<typeof registeredSchema>);
    },

    "PATCH /api/v1/hosts/{key}": async (request, response, { caller, key }) => {
      await registrar.update(key, await readJson(request, bodyBytesMax), caller);
      response.writeHead(204).end();
    },

    "DELETE /api/v1/hosts/{key}": async (_request, response, { caller, key }) => {
      await registrar.unregister(key, caller);
      response.writeHead(204).end();
    },
  };
  return Object.fromEntries(Object.entries(routes).map(([name, route]) => [name, withJsonErrors(route)]));
}

async function listed(
  { source, liveness, watch }: HostRoutesDeps,
  query: URLSearchParams,
): Promise<z.infer<typeof hostListSchema>> {
  const filter = new HostFilter(query);
  const limit = Number(query.get("limit") ?? 1_000);
  if (!Number.isInteger(limit) || limit < 1 || limit > pageMax)
    throw new HostRequestError("invalid", {
      field: "limit",
      expected: `1 to ${pageMax}`,
      value: query.get("limit"),
    });
  const after = query.get("after");
  const request = { prefix: query.get("prefix") ?? "", limit, ...(after !== null && { after }) };
  const view = source.view();
  const { rows, next } = hostRows(await hostsWithoutRuleIds(view, request), watch.hosts, request);
  const activity = await watch.activityOf(rows.map(({ hostId }) => hostId));
  const rowOf = (row: HostRow) => {
    const lastHeartbeatMs = activity.get(row.hostId)?.lastHeartbeatMs;
    return { ...row, lastHeartbeatMs: lastHeartbeatMs ?? liveness.lastHeartbeatMs(row.hostId) };
  };
  return {
    // The rows match the schema: the test of the OpenAPI document checks this.
    hosts: rows.filter((row) => filter.matches(row)).map(rowOf) as z.infer<typeof hostListSchema>["hosts"],
    next,
    ...(view.missing.size > 0 && { missing: [...view.missing] }),
  };
}

function answerOf(host: Host, brokerId: string): z.infer<typeof hostSchema> {
  const { key, state, sinceMs, transitions, maintenance, strip } = host;
  return {
    hostId: key,
    state,
    stateSinceMs: sinceMs,
    addresses: [...host.addresses],
    labels: Object.fromEntries(host.labels),
    sources: [...host.sources.keys()],
    agentVersion: host.agentVersion ?? null,
    maintenance: maintenance === undefined ? null : { ...maintenance, untilMs: maintenance.untilMs ?? null },
    lastReportMs: host.lastReportMs ?? null,
    lastHeartbeatMs: host.lastHeartbeatMs ?? null,
    brokerId,
    checks: [...host.checks].map(([checkId, { status = null, last }]) => ({
      checkId,
      status,
      last:
        last === undefined
          ? null
          : { atMs: last.atMs, status: last.status, durationMs: last.durationMs, output: last.output },
    })),
    strip: strip.map(({ atMs, status }) => ({ atMs, status })),
    transitions: transitions.map(({ from = null, ...transition }) => ({ ...transition, from })),
  };
}

/** Aborted when the caller closes the connection. */
function closeSignalOf(response: ServerResponse): AbortSignal {
  const closed = new AbortController();
  response.once("close", () => closed.abort());
  return closed.signal;
}

/** Sends a route's errors as JSON, with the field and its value. */
function withJsonErrors(route: Route): Route {
  return async (request, response, call) => {
    try {
      await route(request, response, call);
    } catch (error) {
      const [status, answer] = errorAnswerOf(error);
      if (status === 503) response.setHeader("retry-after", retryAfterSeconds);
      // The rest of a body that is too large stays unread, so the connection cannot be used again.
      if (status === 413) response.setHeader("connection", "close");
      sendJson(response, status, answer);
    }
  };
}

const statuses: Readonly<Record<HostRequestErrorCode, number>> = {
  invalid: 400,
  unknown: 404,
  full: 429,
  taken: 409,
};

/** Converts an error to a status and a body. Unexpected errors are rethrown, so that callers do not see them. */
function errorAnswerOf(thrown: unknown): readonly [status: number, answer: z.infer<typeof errorSchema>] {
  if (thrown instanceof HostRequestError) {
    const { message: error, field, value } = thrown;
    return [
      statuses[thrown.code],
      { error, ...(field !== "" && { field }), ...(value !== undefined && { value }) },
    ];
  }
  if (thrown instanceof BodyError) return [thrown.status, { error: thrown.message }];
  if (thrown instanceof StoreError) return [503, { error: thrown.message }];
  if (thrown instanceof ConnectError && thrown.code === Code.Unavailable)
    return [503, { error: thrown.rawMessage }];
  if (thrown instanceof ConnectError && thrown.code === Code.PermissionDenied)
    return [403, { error: thrown.rawMessage }];
  throw thrown;
}
