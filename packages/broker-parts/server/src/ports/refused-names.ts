import { addCounters } from "@mon/runtime";
import { LRUCache } from "lru-cache";
import type { Registry } from "prom-client";
import type { RefusedNameFacts } from "../health/facts.ts";

/** How long a name stays in the broker's status after its last request. */
const listedMs = 600_000;
/** Callers choose the names, so only the most recent ones are kept. */
const namesMax = 3;
const nameLengthMax = 100;

/** Counts the HTTP requests that were refused for their `Host` or `Origin` header, and keeps the last names for the status. */
export class RefusedNames {
  readonly #now: () => number;
  readonly #counts = { Host: 0, Origin: 0 };
  /** The most recent one is first. */
  readonly #names = new LRUCache<string, RefusedNameFacts & { readonly atMs: number }>({ max: namesMax });

  constructor(now: () => number) {
    this.#now = now;
  }

  get facts(): RefusedNameFacts[] {
    return [...this.#names.values()].filter(({ atMs }) => this.#now() - atMs < listedMs);
  }

  add(header: RefusedNameFacts["header"], sent: string): void {
    this.#counts[header]++;
    const value = sent.slice(0, nameLengthMax).replace(/[^ -~]/g, "?");
    const key = `${header} ${value}`;
    const requests = (this.#names.get(key)?.requests ?? 0) + 1;
    this.#names.set(key, { header, value, requests, atMs: this.#now() });
  }

  /** Forgets the names, which may be allowed from now on. The counts stay. */
  clear(): void {
    this.#names.clear();
  }

  addTo(registry: Registry): void {
    const metric = {
      name: "mon_http_name_refusals_total",
      help: "HTTP requests refused because their Host or Origin header names neither this broker nor one of listen.hostNames.",
      labelNames: ["header"],
    };
    addCounters(registry, metric, () =>
      Object.entries(this.#counts).map(([header, count]) => [{ header }, count] as const),
    );
  }
}
