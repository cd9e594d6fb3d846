import { addCounters, type Logger } from "@mon/runtime";
import type { Registry } from "prom-client";
import type { ConnectionLimitFacts } from "../health/facts.ts";
import type { ConnectionRefusal } from "./connection-limiter.ts";

/** How long refusals stay in the broker's status after the last one. */
const listedMs = 300_000;
const logIntervalMs = 60_000;

/** The refusals of one kind at one limit. */
interface Tally {
  readonly recent: ConnectionLimitFacts;
  readonly total: number;
  readonly atMs: number;
  readonly loggedAtMs: number;
}

/** Logs and counts what the ports refuse because of their limits on connections, and keeps the recent refusals for the status. */
export class ConnectionRefusals {
  readonly #now: () => number;
  readonly #logger: Pick<Logger, "warn">;
  readonly #tallies = new Map<
    `${ConnectionRefusal["limit"] | "openFiles"} ${ConnectionRefusal["refused"]}`,
    Tally
  >();

  constructor(now: () => number, logger: Pick<Logger, "warn">) {
    this.#now = now;
    this.#logger = logger;
  }

  get facts(): ConnectionLimitFacts[] {
    return [...this.#tallies.values()]
      .filter(({ atMs }) => this.#now() - atMs < listedMs)
      .map(({ recent }) => recent);
  }

  add(refusal: ConnectionRefusal): void {
    const { refused } = refusal;
    const limit = refusal.openFilesMax === undefined ? refusal.limit : "openFiles";
    const key = `${limit} ${refused}` as const;
    const atMs = this.#now();
    const last = this.#tallies.get(key);
    const count = last !== undefined && atMs - last.atMs < listedMs ? last.recent.count + 1 : 1;
    const recent = { ...refusal, count };
    const isLogged = last === undefined || atMs - last.loggedAtMs >= logIntervalMs;
    this.#tallies.set(key, {
      recent,
      total: (last?.total ?? 0) + 1,
      atMs,
      loggedAtMs: isLogged ? atMs : last.loggedAtMs,
    });
    if (!isLogged) return;
    const action = refused === "connection" ? "closed a connection at" : `refused a ${refused} near`;
    this.#logger.warn(
      recent,
      `${action} ${limit === "openFiles" ? "the limit on open files" : `limits.${limit}`}`,
    );
  }

  addTo(registry: Registry): void {
    const metric = {
      name: "mon_connection_limit_refusals_total",
      help: "Queries and writes that were refused near a limit on connections, and connections that were closed at it.",
      labelNames: ["limit", "refused"],
    };
    // All series exist from the start, so that `increase` sees the first refusals.
    addCounters(registry, metric, () =>
      (["connectionsMax", "connectionsPerAddressMax", "openFiles"] as const).flatMap((limit) =>
        (["query", "write", "connection"] as const).map(
          (refused) => [{ limit, refused }, this.#tallies.get(`${limit} ${refused}`)?.total ?? 0] as const,
        ),
      ),
    );
  }
}
