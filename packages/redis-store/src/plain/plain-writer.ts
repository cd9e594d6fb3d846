import {
  decodeSamples,
  type Fragment,
  fragmentId,
  type Sample,
  StoreError,
  seriesKey,
  type WriteFate,
} from "@mon/store";
import type { LatestSample, WriteScreen } from "@mon/store/internal";
import { hostIdRule, isHostId } from "../keys/key-space.ts";
import type { Command } from "../servers/server-commands.ts";
import { ServerError } from "../servers/server-error.ts";
import { clocksDiffer, olderThanRetention } from "../write-results.ts";
import type { PlainContext } from "./context.ts";
import { expiryOf } from "./expiry.ts";
import { lastValueCommands } from "./last-values.ts";
import type { PipelineResult } from "./pipeline-runner.ts";
import { sampleToJson } from "./sample-json.ts";
import { addToIndexScript, setDataScript, setLastSeenScript } from "./scripts.ts";
import type { SeriesLimiter } from "./series-limiter.ts";

/** A fragment that is to be stored. */
interface Report {
  /** Its position in the call of `write`. */
  readonly place: number;
  readonly fragment: Fragment;
  readonly samples: readonly Sample[];
  readonly refusedSamples: readonly number[];
}

/** Writes reports: those of one host in one pipeline. Every command is idempotent, so a failed write is simply repeated. */
export class PlainWriter {
  readonly #context: PlainContext;
  readonly #limiter: SeriesLimiter;
  readonly #onNewSeries: () => void;
  /** Hosts that this writer has added to the list of hosts. */
  readonly #listed = new Set<string>();

  constructor(context: PlainContext, limiter: SeriesLimiter, onNewSeries: () => void) {
    this.#context = context;
    this.#limiter = limiter;
    this.#onNewSeries = onNewSeries;
  }

  /** @param isLimited - whether the hosts' limits of series apply */
  async write(
    fragments: readonly Fragment[],
    isLimited: boolean,
    screen?: WriteScreen,
  ): Promise<WriteFate[]> {
    const results = new Array<WriteFate>(fragments.length);
    const byHost = Map.groupBy(fragments.keys(), (place) => fragments[place]!.hostId);
    await Promise.all(
      Array.from(byHost, async ([hostId, places]) => {
        try {
          const admit = await this.#admitter(hostId, isLimited, screen);
          const reports: Report[] = [];
          for (const place of places) {
            const result = admit(fragments[place]!, place);
            if ("status" in result) results[place] = result;
            else reports.push(result);
          }
          if (reports.length === 0) return;
          for (const [i, result] of (await this.#store(hostId, reports)).entries())
            results[reports[i]!.place] = result;
        } catch (error) {
          for (const place of places) results[place] ??= retryAfter(error);
        }
      }),
    );
    return results;
  }

  /** Returns a function that decides what is stored of each fragment of a host. */
  async #admitter(
    hostId: string,
    isLimited: boolean,
    screen: WriteScreen | undefined,
  ): Promise<(fragment: Fragment, place: number) => Report | WriteFate> {
    if (!isHostId(hostId))
      return () => ({ status: "rejected", reason: `the host id is not valid: expected ${hostIdRule}` });
    const catalogue = await this.#limiter.catalogueWith(hostId);
    const keepFromMs = this.#context.now() - this.#context.options.retentionMs(hostId);
    return (given, place) => {
      try {
        if (given.timestampMs < keepFromMs) return olderThanRetention(given.timestampMs, keepFromMs);
        const screened = screen?.(given, catalogue);
        if (screened !== undefined) return screened;
        if (!isLimited) catalogue.observe(given);
        const { fragment, refusedSamples } = isLimited
          ? catalogue.admit(given)
          : { fragment: given, refusedSamples: [] };
        if (fragment === undefined)
          return { status: "rejected", reason: catalogue.limitReason, refusedSamples };
        return { place, fragment, samples: decodeSamples(fragment.bytes), refusedSamples };
      } catch (error) {
        // The bytes or the timestamp are invalid.
        return { status: "rejected", reason: error instanceof Error ? error.message : String(error) };
      }
    };
  }

  async #store(hostId: string, reports: readonly Report[]): Promise<WriteFate[]> {
    const { keys, options } = this.#context;
    const retentionMs = options.retentionMs(hostId);
    const timestamps = reports.map(({ fragment }) => fragment.timestampMs);
    const newestMs = timestamps.reduce((a, b) => Math.max(a, b));
    const hostExpiryMs = expiryOf(newestMs, options.hostRetentionMs(hostId));
    const indexEntries = timestamps.flatMap((timestampMs) => [
      timestampMs,
      keys.metrics(hostId, timestampMs),
    ]);
    const data = reports.map(({ fragment, samples }): Command => {
      const key = keys.metrics(hostId, fragment.timestampMs);
      const json = JSON.stringify(samples.map(sampleToJson));
      return [
        "EVAL",
        setDataScript,
        1,
        key,
        expiryOf(fragment.timestampMs, retentionMs),
        json,
        fragmentId(fragment),
      ];
    });
    const ofHost: Command[] = [
      ["EVAL", addToIndexScript, 1, keys.index(hostId), expiryOf(newestMs, retentionMs), ...indexEntries],
      ["EVAL", setLastSeenScript, 1, keys.host(hostId), hostExpiryMs, newestMs],
      ...lastValueCommands(keys.latest(hostId), newestSamples(reports), hostExpiryMs),
    ];
    const [{ replies, copies }] = await Promise.all([this.#run(hostId, data, ofHost), this.list(hostId)]);
    if (replies.slice(data.length).some((added) => Number(added) > 0)) this.#onNewSeries();
    return reports.map(({ refusedSamples }, i) =>
      replies[i] === 0
        ? clocksDiffer
        : {
            status: "stored",
            durability: "process",
            copies,
            ...(refusedSamples.length > 0 && { refusedSamples }),
          },
    );
  }

  /** Writes the data keys before the index, because readers take an index entry without its key for a loss. */
  async #run(hostId: string, data: readonly Command[], ofHost: readonly Command[]): Promise<PipelineResult> {
    const { servers, guard } = this.#context;
    if (!servers.isSplit(hostId)) return await servers.write(hostId, [...data, ...ofHost], guard.copies);
    const first = await servers.write(hostId, data, guard.copies);
    const second = await servers.write(hostId, ofHost, guard.copies);
    return { replies: [...first.replies, ...second.replies], copies: Math.min(first.copies, second.copies) };
  }

  /**
   * Adds a host to the list of hosts. Every write does this, which restores a list that was lost. Only the first call has to
   * succeed: in a cluster the list is on one server, and hosts on the others must be able to report while it is down.
   */
  async list(hostId: string): Promise<void> {
    const { servers, keys, options, guard } = this.#context;
    const isListed = this.#listed.has(hostId);
    const copies = isListed ? 1 : guard.copies;
    try {
      await servers.write(keys.hostList, [["ZADD", keys.hostList, 0, hostId]], copies);
    } catch (error) {
      if (!isListed) throw error;
    }
    if (this.#listed.size >= options.rememberedHosts) this.#listed.clear();
    this.#listed.add(hostId);
  }
}

/** Converts a failed write's StoreError to a `retry` result. Rethrows any other error. */
export function retryAfter(error: unknown): WriteFate {
  if (!(error instanceof StoreError)) throw error;
  return {
    status: "retry",
    reason: error.message,
    retryDelayMs: error instanceof ServerError ? error.retryDelayMs : 1_000,
  };
}

/** Returns the samples of reports, without those that a newer sample of the same series and kind replaces. */
function newestSamples(reports: readonly Report[]): LatestSample[] {
  const newestMs = new Map<string, number>();
  return reports
    .toSorted((a, b) => b.fragment.timestampMs - a.fragment.timestampMs)
    .flatMap(({ fragment: { timestampMs }, samples }) =>
      samples.flatMap((sample) => {
        const key = `${sample.kind} ${seriesKey(sample)}`;
        if ((newestMs.get(key) ?? timestampMs) > timestampMs) return [];
        newestMs.set(key, timestampMs);
        return { ...sample, timestampMs };
      }),
    );
}
