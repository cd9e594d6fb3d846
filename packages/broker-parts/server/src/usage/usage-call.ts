import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { nextQueryTurn } from "@mon/base/node";
import type { GetUsageRequest, GetUsageResponseSchema } from "@mon/proto";
import { parseSelectors, runnerOf, SeriesSelection, timedOut } from "@mon/query-node";
import type { Caller } from "@mon/rpc";
import type { HostDivision, HostUsage, UsageSelector } from "@mon/store/internal";
import { callError } from "../prometheus-api/long-call.ts";
import type { QueryDeps } from "../services/query-deps.ts";
import { type ForecastRules, RetentionForecast } from "./retention-forecast.ts";
import { usageAt } from "./usage-comparison.ts";
import { UsageReport } from "./usage-report.ts";

/** The stores that hold the data. */
export interface UsageStores {
  /** How many of them have each sample. */
  readonly copies: number;
  /** Without it there is no forecast. */
  readonly retention: ForecastRules | undefined;
  /** Lists the hosts of each store. */
  usage(selector: UsageSelector, division?: HostDivision): readonly AsyncIterable<HostUsage>[];
}

const limits = { default: 10, max: 10_000, reasons: 20 } as const;
/** The number of series added up before yielding to the event loop. */
const seriesPerTurn = 5_000;
/** A host costs as much as this many series. */
const seriesPerHost = 8;

/** Answers `UsageService.GetUsage`. */
export async function getUsage(
  deps: Pick<QueryDeps, "limiter" | "timeoutMs" | "clock" | "draining" | "samplesMax" | "runner" | "source">,
  stores: UsageStores,
  { selector, limit, order, beforeMs, afterMs }: GetUsageRequest,
  gone: AbortSignal,
  caller?: Caller,
): Promise<MessageInitShape<typeof GetUsageResponseSchema>> {
  const { timeoutMs } = deps;
  if (limit > limits.max)
    throw new ConnectError(`expected a limit of at most ${limits.max}, got ${limit}`, Code.InvalidArgument);
  const later = Number(afterMs) || Math.round(deps.clock.now());
  if (Number(beforeMs) >= later || (beforeMs === 0n && afterMs !== 0n))
    throw new ConnectError(
      `expected before_ms to be set and earlier than ${later}, got ${beforeMs}`,
      Code.InvalidArgument,
    );
  using query = runnerOf(deps).begin({ api: "GetUsage", text: selector, caller, signal: gone, timeoutMs });
  try {
    // The branches of one selector have no series in common.
    const { branches } = new SeriesSelection(parseSelectors(selector === "" ? [] : [selector]));
    return await query.run(async ({ signal }) => {
      const atMs = Math.round(deps.clock.now());
      const report = new UsageReport(stores.retention && new RetentionForecast(stores.retention));
      const missing = new Set<string>();
      let added = 0;
      const count = async (
        into: UsageReport,
        lists: readonly AsyncIterable<HostUsage>[],
        copiesMax: number,
      ): Promise<void> => {
        for await (const copies of byHost(lists)) {
          for (const reason of copies.flatMap((copy) => copy.missing))
            if (missing.size < limits.reasons) missing.add(reason);
          into.addHost(copies, copiesMax);
          added += seriesPerHost + copies[0]!.series.length;
          if (added < seriesPerTurn) continue;
          added = 0;
          await nextQueryTurn(signal);
          signal.throwIfAborted();
        }
      };
      const compared = beforeMs === 0n ? undefined : new UsageReport(undefined);
      for (const { matchers } of branches) {
        const [view, selected] = [deps.source.view(), { matchers, signal }];
        const division = await view.divide?.(selected);
        await count(report, stores.usage({ ...selected, atMs }, division), stores.copies);
        if (compared === undefined) continue;
        await count(
          compared,
          [usageAt(view, selected, Number(beforeMs), "before"), usageAt(view, selected, later, "after")],
          1,
        );
        for (const reason of view.missing) if (missing.size < limits.reasons) missing.add(reason);
      }
      return Object.assign(report.finish(order, limit || limits.default, compared), {
        missing: [...missing],
        copies: stores.copies,
      });
    });
  } catch (error) {
    if (query.signal.reason === timedOut)
      throw new ConnectError(
        `counting took longer than ${timeoutMs} ms: give a selector, or raise query.timeoutMs`,
        Code.DeadlineExceeded,
      );
    throw gone.aborted || deps.draining.aborted
      ? new ConnectError("the call was cancelled, or the broker is stopping", Code.Unavailable)
      : callError(error, timeoutMs);
  }
}

/** Merges lists that are sorted by host id, and yields the entries of all lists for each host. */
async function* byHost(lists: readonly AsyncIterable<HostUsage>[]): AsyncGenerator<HostUsage[]> {
  if (lists.length === 1) {
    for await (const host of lists[0]!) yield [host];
    return;
  }
  const cursors = lists.map((list) => ({
    iterator: list[Symbol.asyncIterator](),
    head: undefined as HostUsage | undefined,
  }));
  try {
    for (let used = cursors; ; ) {
      const results = await Promise.all(used.map(({ iterator }) => iterator.next()));
      for (let i = 0; i < used.length; i++) used[i]!.head = results[i]!.value;
      let least: string | undefined;
      for (const { head } of cursors)
        if (head !== undefined && (least === undefined || head.hostId < least)) least = head.hostId;
      if (least === undefined) return;
      used = cursors.filter(({ head }) => head?.hostId === least);
      yield used.map(({ head }) => head!);
    }
  } finally {
    // This does not await the iterators, because one may still be waiting for its store. It ends when the store responds.
    for (const { iterator } of cursors) iterator.return?.().catch(() => {});
  }
}
