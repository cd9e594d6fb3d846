import { create } from "@bufbuild/protobuf";
import { ConnectError } from "@connectrpc/connect";
import { type ListQueriesResponse, type QueryActivity, QueryActivitySchema, QueryState } from "@mon/proto";
import type { RunningQuery } from "@mon/query-node";

export type QueryList = Pick<ListQueriesResponse, "running" | "recent" | "missing">;

const slowMs = 1_000;
const recentMax = 100;
const runningMax = 200;
const textBytesMax = 2_048;

const states = {
  waiting: QueryState.WAITING,
  running: QueryState.RUNNING,
  sending: QueryState.SENDING,
} as const;

/** Describes the queries of one broker, and keeps the recent slow ones in memory. */
export class QueryLog {
  readonly #brokerId: string;
  readonly #now: () => number;
  readonly #recent: QueryActivity[] = [];

  /** @param now - returns milliseconds since the Unix epoch */
  constructor(brokerId: string, now: () => number) {
    this.#brokerId = brokerId;
    this.#now = now;
  }

  /** Keeps a query that has ended if it was slow, was cancelled or was refused memory. The oldest entry is evicted. */
  record(query: RunningQuery): void {
    // The two errors for memory have no code of their own, but both name the limit.
    const wasRefused = messageOf(query.error).includes("query.memoryBytesMax");
    if (query.durationMs < slowMs && !query.isCancelled && !wasRefused) return;
    this.#recent.push(
      this.describe(query, query.error === undefined ? QueryState.FINISHED : QueryState.FAILED),
    );
    if (this.#recent.length > recentMax) this.#recent.shift();
  }

  /** @param running - the oldest is first */
  list(running: ReadonlySet<RunningQuery>): QueryList {
    const omitted = running.size - runningMax;
    return {
      running: [...running].slice(0, runningMax).map((query) => this.describe(query)),
      recent: [...this.#recent],
      missing: omitted > 0 ? [`${this.#brokerId} has ${omitted} newer queries`] : [],
    };
  }

  describe(query: RunningQuery, state: QueryState = states[query.state]): QueryActivity {
    const { id, call, meter, durationMs } = query;
    return create(QueryActivitySchema, {
      id,
      brokerId: this.#brokerId,
      api: truncate(call.api),
      text: truncate(call.text),
      caller: call.caller?.name ?? "",
      address: call.caller?.address ?? "",
      state: query.isCancelled || query.isAbandoned ? QueryState.CANCELLED : state,
      startedAtMs: BigInt(Math.round(this.#now() - durationMs)),
      durationMs: Math.round(durationMs),
      waitedMs: Math.round(query.state === "waiting" ? durationMs : query.waitedMs),
      samplesRead: BigInt(Math.round(meter?.samplesRead ?? 0)),
      peakBytes: BigInt(meter?.peakBytes ?? 0),
      inWorker: query.isInWorker,
      error: query.isAbandoned ? "the caller stopped waiting" : truncate(messageOf(query.error)),
    });
  }
}

function messageOf(error: unknown): string {
  return error === undefined ? "" : ConnectError.from(error).rawMessage;
}

/** Returns a copy, because a slice of a string would keep the whole request in memory. */
function truncate(text: string): string {
  const bytes = Buffer.allocUnsafe(textBytesMax);
  const kept = bytes.toString("utf8", 0, bytes.write(text));
  return kept.length < text.length ? `${kept}…` : kept;
}
