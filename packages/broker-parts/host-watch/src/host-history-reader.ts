import type { Host } from "@mon/hostmgr/hosts";
import type { HostTransition } from "@mon/hostmgr/internal";
import { type QuerySource, queryRange } from "@mon/query";
import { findHistoryHostIds } from "@mon/store/internal";
import { LRUCache } from "lru-cache";
import { hostStates } from "./host-message.ts";
import { reasonOfCode } from "./host-reasons.ts";

/** Dependencies of {@link HostHistoryReader}. */
export interface HostHistoryReaderDeps {
  readonly source: QuerySource;
  /** All brokers that may have watched hosts, by id. */
  readonly brokers: () => readonly string[];
  readonly now: () => number;
}

/** How far back the history is read, the timeout of a read, and the maximum number of transitions returned per host. */
const rangeMs = 604_800_000;
const timeoutMs = 2_000;
const transitionsMax = 100;
/** The size of the cache and the lifetime of an entry. Entries expire because an unreachable broker may respond later. */
const cachedMax = 200;
const cachedMs = 60_000;

interface CacheEntry {
  /** When the entry was read, on the monotonic clock. */
  readonly readAt: number;
  readonly beforeMs: number;
  readonly transitions: Promise<readonly HostTransition[]>;
}

/**
 * Reads the state transitions of hosts from before the running brokers started. They were stored, without their evidence, by
 * the broker that watched the host at the time: see {@link HostHistoryWriter}.
 */
export class HostHistoryReader {
  readonly #deps: HostHistoryReaderDeps;
  readonly #cache = new LRUCache<string, CacheEntry>({ max: cachedMax });

  constructor(deps: HostHistoryReaderDeps) {
    this.#deps = deps;
  }

  /** Returns the latest transitions of a host, the oldest first. Stored transitions are left out if the store is slow. */
  async transitionsOf({
    key,
    transitions,
  }: Pick<Host, "key" | "transitions">): Promise<readonly HostTransition[]> {
    if (transitions.length >= transitionsMax) return transitions;
    // Stored times may be whole seconds.
    const beforeMs = Math.floor((transitions[0]?.atMs ?? this.#deps.now()) / 1_000) * 1_000;
    let entry = this.#cache.get(key);
    const readAt = performance.now();
    if (entry?.beforeMs !== beforeMs || readAt - entry.readAt > cachedMs) {
      entry = { readAt, beforeMs, transitions: this.#read(key, beforeMs).catch(() => []) };
      this.#cache.set(key, entry);
    }
    const before = await entry.transitions;
    const [first, ...later] = transitions;
    if (first === undefined) return before;
    const from = first.from ?? before.at(-1)?.to;
    return [...before, { ...first, from }, ...later].slice(-transitionsMax);
  }

  async #read(key: string, beforeMs: number): Promise<readonly HostTransition[]> {
    const { source, brokers } = this.#deps;
    const startMs = beforeMs - rangeMs;
    const wanted = { host: key, startMs, endMs: beforeMs };
    const hostIds = await Promise.all(
      brokers().map((brokerId) => findHistoryHostIds(source.view(), { brokerId, ...wanted })),
    );
    const request = {
      hostIds: hostIds.flat(),
      matchers: [
        { label: "__name__", type: "=~", value: "mon_host_state|mon_host_state_reason" },
        { label: "host", type: "=", value: key },
      ],
      startMs,
      endMs: beforeMs - 1,
      stepMs: 0,
    } as const;
    const states = new Map<number, number>();
    const reasons = new Map<number, number>();
    for await (const slices of queryRange(source.view(), request, { signal: AbortSignal.timeout(timeoutMs) }))
      for (const { series, timestampsMs, values } of slices) {
        const noted = series.name === "mon_host_state" ? states : reasons;
        for (const [at, atMs] of timestampsMs.entries()) noted.set(atMs, values[at]!);
      }
    const transitions: HostTransition[] = [];
    for (const atMs of [...states.keys()].sort((a, b) => a - b).slice(-transitionsMax)) {
      const to = hostStates.nameOf(states.get(atMs)!);
      if (to === undefined) continue;
      const reason = reasonOfCode(reasons.get(atMs) ?? 0);
      transitions.push({ seq: 0, from: transitions.at(-1)?.to, to, reason, evidence: "", atMs });
    }
    return transitions;
  }
}
