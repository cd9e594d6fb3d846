import { create } from "@bufbuild/protobuf";
import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import { nextQueryTurn } from "@mon/base/node";
import type { Aggregation } from "@mon/promql/internal";
import {
  Aggregation as AggregationMessage,
  type Matcher as MatcherMessage,
  type QueryRangeRequest,
  QueryRangeResponseSchema,
  type QueryService,
  SeriesValuesSchema,
} from "@mon/proto";
import { listMetrics, queryLatest, queryRange, type SeriesSlice } from "@mon/query";
import { type RunningQuery, runnerOf } from "@mon/query-node";
import { ConcurrencyLimiter, matchersOf, stopping } from "@mon/rpc";
import type { HostLatest, Matcher } from "@mon/store";
import { hostsWithoutRuleIds, isHistogramPart, unlistedHostsRequest } from "@mon/store/internal";
import { type Descriptions, describedKind } from "../metric-metadata/kinds.ts";
import { completeness } from "./completeness.ts";
import { beginQuery, callError, callOf, runQuery } from "./guarded-query.ts";
import { latestAnswer } from "./latest-answer.ts";
import type { QueryDeps } from "./query-deps.ts";

/** Bytes that are encoded at a time: about 2,000 values, which takes a millisecond. */
const batchBytesMax = 32 * 1024;

/** Maximum number of concurrent `Watch` calls. Each one filters the reports of all hosts. */
const watchesMax = 256;

const resourceHostsMax = 1_000;
const pageSizeDefault = 1_000;
const pageSizeMax = 10_000;

const aggregations: Record<AggregationMessage, Aggregation | undefined> = {
  [AggregationMessage.UNSPECIFIED]: undefined,
  [AggregationMessage.AVG]: "avg",
  [AggregationMessage.MIN]: "min",
  [AggregationMessage.MAX]: "max",
  [AggregationMessage.SUM]: "sum",
  [AggregationMessage.COUNT]: "count",
  [AggregationMessage.LAST]: "last",
  [AggregationMessage.FIRST]: "first",
  [AggregationMessage.RATE]: "rate",
  [AggregationMessage.INCREASE]: "increase",
};

/** `mon.v1.QueryService`. */
export function createQueryService(
  deps: QueryDeps & { readonly descriptions: { readonly known: Descriptions } },
): ServiceImpl<typeof QueryService> {
  const { source, liveness, watch, watchHub } = deps;
  const watches = new ConcurrencyLimiter(watchesMax, "watches");
  return {
    async *queryRange(request, context) {
      using query = beginQuery(deps, callOf(context, selectionText(request)));
      try {
        yield* query.stream(() => answerRange(deps, request, query));
      } catch (error) {
        throw callError(error, deps.timeoutMs);
      }
    },

    async queryLatest(request, context) {
      return await runQuery(deps, callOf(context, selectionText(request)), async (signal, query) => {
        const view = source.view();
        const memory = query.newMeter();
        const { hosts, next } = await queryLatest(
          view,
          {
            ...selection(request),
            ...(request.pageSize > 0 && { pageSize: request.pageSize }),
            ...(request.pageToken !== "" && { after: request.pageToken }),
          },
          { signal, memory, breathe: () => nextQueryTurn(signal) },
        );
        const rest = { nextPageToken: next ?? "", ...completeness(deps, view.missing) };
        return latestAnswer(hosts.flatMap(withoutHistograms), rest, { signal, memory });
      });
    },

    async listHosts({ prefix, pageSize, pageToken }) {
      if (pageSize > pageSizeMax) {
        throw new ConnectError(
          `page_size: expected at most ${pageSizeMax}, got ${pageSize}`,
          Code.InvalidArgument,
        );
      }
      const limit = pageSize || pageSizeDefault;
      const view = source.view();
      const request = { prefix, limit, ...(pageToken !== "" && { after: pageToken }) };
      const [hosts, own] = await Promise.all([
        hostsWithoutRuleIds(view, request),
        view.hostsPage(unlistedHostsRequest),
      ]).catch((error: unknown) => {
        throw callError(error);
      });
      const activity = await watch.activityOf(hosts.map(({ hostId }) => hostId));
      return {
        hosts: hosts.map((host) => ({
          hostId: host.hostId,
          lastSeenMs: BigInt(host.lastSeenMs),
          series: host.series,
          lastHeartbeatMs: BigInt(
            activity.get(host.hostId)?.lastHeartbeatMs ?? liveness.lastHeartbeatMs(host.hostId),
          ),
          metadata: host.metadata,
        })),
        nextPageToken: hosts.length === limit ? hosts.at(-1)!.hostId : "",
        hostsTotal: BigInt(Math.max(hosts.length, own.total - own.hosts.length)),
        ...completeness(deps, view.missing),
      };
    },

    async listMetrics(request, context) {
      return await runQuery(deps, callOf(context, selectionText(request)), async (signal) => {
        const view = source.view();
        const { metrics, truncated } = await listMetrics(view, selection(request), { signal });
        return {
          metrics: metrics.map((metric) => ({
            ...metric,
            // Remote write sends the types apart from the samples.
            kind: metric.kind || describedKind(metric.name, deps.descriptions.known),
            labelNames: [...metric.labelNames],
          })),
          truncated,
          ...completeness(deps, view.missing),
        };
      });
    },

    async queryHostResources({ hosts: hostIds }, context) {
      if (hostIds.length === 0 || hostIds.length > resourceHostsMax) {
        const message = `hosts: expected 1 to ${resourceHostsMax} ids, got ${hostIds.length}`;
        throw new ConnectError(message, Code.InvalidArgument);
      }
      // The import is dynamic, because a broker starts faster without the engine.
      const { findMachineHosts, queryHostResources } = await import("../prometheus-api/engine.ts");
      const call = callOf(context, selectionText({ hosts: hostIds, matchers: [] }));
      return await runQuery(deps, call, async (signal) => {
        const view = source.view();
        const machines =
          hostIds.length === resourceHostsMax ? await findMachineHosts(view, signal, hostIds) : undefined;
        if (machines?.size === 0) return { hosts: [], ...completeness(deps, view.missing) };
        const request = {
          hostIds: [...(machines ?? hostIds)],
          nowMs: deps.clock.now(),
          samplesMax: deps.samplesMax,
          signal,
        };
        return { hosts: await queryHostResources(view, request), ...completeness(deps, view.missing) };
      });
    },

    async *watch(request, context) {
      const leave = watches.enter();
      const signal = AbortSignal.any([context.signal, deps.draining]);
      const { name, hosts } = request;
      const named: Matcher[] = name === "" ? [] : [{ label: "__name__", type: "=", value: name }];
      try {
        const matchers = [...named, ...matchersOf(request.matchers)];
        for await (const { reports, missed } of watchHub.watch(
          hosts.length > 0 ? hosts : undefined,
          matchers,
          signal,
        )) {
          yield { reports, reportsMissed: missed };
        }
      } catch (error) {
        throw callError(error);
      } finally {
        leave();
      }
      if (deps.draining.aborted) throw stopping();
    },
  };
}

async function* answerRange(deps: QueryDeps, request: QueryRangeRequest, query: RunningQuery) {
  const { clock } = deps;
  const { signal } = query;
  // The response is streamed in bounded memory, so the lower default of `deps.samplesMax` does not apply.
  const { samplesMax } = runnerOf(deps);
  const view = deps.source.view();
  if (!(request.aggregation in aggregations)) {
    throw new ConnectError(`aggregation: expected 0 to 9, got ${request.aggregation}`, Code.InvalidArgument);
  }
  const aggregation = aggregations[request.aggregation];
  const startMs = Number(request.startMs);
  const endMs = request.endMs === 0n ? clock.now() : Number(request.endMs);
  const slices = queryRange(
    view,
    {
      ...selection(request),
      startMs,
      endMs,
      stepMs: Number(request.stepMs),
      ageMsMax: request.ageMsMax,
      ...(aggregation !== undefined && { aggregation }),
    },
    { signal, breathe: () => nextQueryTurn(signal), samplesMax, batchBytesMax },
  );
  while (true) {
    const next = await slices.next();
    if (next.done) {
      const { series, samplesRead, missing, ageMs } = next.value;
      query.newMeter().countSamples(samplesRead);
      const isComplete = missing.length + view.missing.size === 0;
      const selector = isComplete ? rangeSelector(request, Math.ceil(endMs - startMs) + 1) : undefined;
      const warnings =
        selector === undefined ? [] : await deps.gapWarnings?.(selector, Math.floor(endMs), signal);
      yield create(QueryRangeResponseSchema, {
        summary: {
          warnings: [...(warnings ?? [])],
          series,
          samplesRead: BigInt(samplesRead),
          ageMs,
          ...completeness(deps, [...missing, ...view.missing]),
        },
      });
      return;
    }
    yield create(QueryRangeResponseSchema, { series: next.value.map(seriesValuesMessage) });
    // Encoding as JSON takes five times as long as Protobuf, so this yields to the event loop after each slice.
    await nextQueryTurn(signal);
  }
}

function withoutHistograms(host: HostLatest): HostLatest | [] {
  if (!host.samples.some(isHistogramPart)) return host;
  const samples = host.samples.filter((sample) => !isHistogramPart(sample));
  return samples.length === 0 ? [] : { ...host, samples };
}

interface SelectionMessage {
  readonly hosts: string[];
  readonly name?: string;
  readonly matchers: MatcherMessage[];
}

function selection({ hosts, name, matchers }: SelectionMessage) {
  return {
    ...(hosts.length > 0 && { hostIds: hosts }),
    ...(name !== undefined && name !== "" && { name }),
    matchers: matchersOf(matchers),
  };
}

/** Returns a selection as a range selector of PromQL, or undefined if it does not name its metrics. */
function rangeSelector({ name, matchers }: QueryRangeRequest, rangeMs: number): string | undefined {
  const own = matchersOf(matchers).filter(({ label }) => label !== "__host__");
  const isNamed = own.some(({ label, type }) => label === "__name__" && (type === "=" || type === "=~"));
  if (name === "" && !isNamed) return undefined;
  const conditions = own.map(
    ({ label, type, value }) => `${JSON.stringify(label)}${type}${JSON.stringify(value)}`,
  );
  return `{${[...(isNamed ? [] : [JSON.stringify(name)]), ...conditions].join(",")}}[${rangeMs}ms]`;
}

/** Formats a selection for the list of queries. */
function selectionText({ hosts, name = "", matchers }: SelectionMessage): string {
  const conditions = matchersOf(matchers).map(
    ({ label, type, value }) => `${label}${type}${JSON.stringify(value)}`,
  );
  const selector = name !== "" && conditions.length === 0 ? name : `${name}{${conditions.join(",")}}`;
  return hosts.length === 0
    ? selector
    : `${selector} on ${hosts.length === 1 ? hosts[0] : `${hosts.length} hosts`}`;
}

function seriesValuesMessage({ hostId, series, timestampsMs, values, flags }: SeriesSlice) {
  const baseMs = timestampsMs[0]!;
  return create(SeriesValuesSchema, {
    series: { hostId, name: series.name, labels: [...series.labels], kind: series.kind },
    baseMs: BigInt(baseMs),
    offsetsMs: listOf(Uint32Array.from(timestampsMs, (timestampMs) => timestampMs - baseMs)),
    values: listOf(values),
    flags: flags === undefined ? [] : listOf(flags),
  });
}

/**
 * Numbers for a repeated field, which protobuf-es encodes from any iterable. A JavaScript array takes twice as long, and loses the bits
 * of a NaN, such as Prometheus's stale marker.
 */
function listOf(numbers: Float64Array | Uint32Array): number[] {
  return numbers as Iterable<number> as number[];
}
