import { setTimeout as delay } from "node:timers/promises";
import { type Fragment, fragmentFromSamples, Kind, StoreError } from "@mon/store";
import type { ReportLedger } from "./report-ledger.ts";
import { readReports } from "./report-reader.ts";
import type { ReportedStore } from "./reported-store.ts";

/** Bugs that can be injected, to verify that a round detects them. */
export const plants = ["lost-report", "doubled-report"] as const;
export type Plant = (typeof plants)[number];

/** The injected bug affects about one report in this many. */
const plantedEvery = 200;

export interface WorkloadOptions {
  readonly hosts: number;
  /** The number of concurrent writes. Each lane has its own hosts. */
  readonly lanes: number;
  /** The pause between two writes of a lane. */
  readonly pauseMs: number;
  /** The first timestamp of each host. Later ones follow every `stepMs`. */
  readonly startMs: number;
  readonly stepMs: number;
  readonly plant?: Plant | undefined;
  /** Called with each violation. */
  readonly alarm: (text: string) => void;
}

/** The counters of the writers and the reader. */
export interface WorkloadCounts {
  readonly acknowledged: number;
  /** The number of times that a report was not stored and had to be retried. */
  readonly refused: number;
  /** The reads under load that were complete and were checked, and those that failed. */
  readonly reads: number;
  readonly unreadable: number;
  /** The longest time in which nothing was acknowledged. */
  readonly stallMsMax: number;
}

/** Hosts that report until they are stopped, and a reader that checks that every acknowledged report is stored. */
export class Workload {
  readonly #store: ReportedStore;
  readonly #ledger: ReportLedger;
  readonly #options: WorkloadOptions;
  readonly #names: string;
  readonly #next: number[];
  /** For each host, the start time of its latest acknowledged write. */
  readonly #acknowledgedFromMs: number[];
  /** The unacknowledged reports, at most one per host. */
  readonly #pending = new Map<number, Fragment>();
  readonly #work: Promise<unknown>[];
  #isStopped = false;
  #lastMs = performance.now();
  #written = 0;
  #counts = { refused: 0, reads: 0, unreadable: 0, stallMsMax: 0 };

  /**
   * Starts the workload.
   *
   * @param names - the prefix of the host ids
   */
  constructor(store: ReportedStore, ledger: ReportLedger, names: string, options: WorkloadOptions) {
    this.#store = store;
    this.#ledger = ledger;
    this.#names = names;
    this.#options = options;
    this.#next = new Array<number>(options.hosts).fill(0);
    this.#acknowledgedFromMs = new Array<number>(options.hosts).fill(Number.NEGATIVE_INFINITY);
    this.#work = Array.from({ length: options.lanes }, (_, lane) => this.#write(lane));
    this.#work.push(this.#read());
  }

  get counts(): WorkloadCounts {
    return { acknowledged: this.#ledger.acknowledged, ...this.#counts };
  }

  /** Stops the workload, and waits for the requests in flight. Idempotent. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#work);
  }

  /**
   * Waits until every host has had a new write acknowledged.
   *
   * @throws {Error} on a timeout
   */
  async flows(what: string, withinMs = 60_000): Promise<void> {
    const fromMs = performance.now();
    const isBehind = (atMs: number): boolean => atMs < fromMs;
    while (this.#acknowledgedFromMs.some(isBehind)) {
      if (performance.now() - fromMs > withinMs) {
        const behind = this.#acknowledgedFromMs.filter(isBehind).length;
        throw new Error(
          `expected every host to be stored within ${withinMs} ms of ${what}, ${behind} are not`,
        );
      }
      await delay(20);
    }
  }

  hostId(host: number): string {
    return `${this.#names}-${host}`;
  }

  async #write(lane: number): Promise<void> {
    const { hosts, lanes, pauseMs } = this.#options;
    while (!this.#isStopped) {
      const own: number[] = [];
      for (let host = lane; host < hosts; host += lanes) own.push(host);
      const fragments = own.map((host) => this.#pending.get(host) ?? this.#report(host));
      const begunMs = performance.now();
      const fates = await this.#send(fragments);
      let waitMs = pauseMs;
      for (const [i, host] of own.entries()) {
        const fate = fates[i]!;
        if (fate.status === "stored") {
          this.#note(host, fragments[i]!, begunMs);
          continue;
        }
        if (fate.status === "rejected") this.#options.alarm(`${this.hostId(host)}: rejected: ${fate.reason}`);
        this.#counts.refused++;
        // The requested delay is capped, so that the recovery is noticed promptly.
        if (fate.status === "retry") waitMs = Math.max(waitMs, Math.min(100, fate.retryDelayMs));
      }
      await delay(waitMs);
    }
  }

  #note(host: number, { hostId, timestampMs }: Fragment, begunMs: number): void {
    this.#pending.delete(host);
    this.#ledger.acknowledge(hostId, timestampMs, begunMs);
    this.#acknowledgedFromMs[host] = begunMs;
    const nowMs = performance.now();
    this.#counts.stallMsMax = Math.max(this.#counts.stallMsMax, Math.round(nowMs - this.#lastMs));
    this.#lastMs = nowMs;
  }

  #report(host: number): Fragment {
    const { startMs, stepMs } = this.#options;
    const value = this.#next[host]!++;
    const fragment = reportOf(this.hostId(host), startMs + value * stepMs, value);
    this.#pending.set(host, fragment);
    this.#ledger.attempt(fragment.hostId, fragment.timestampMs, value);
    return fragment;
  }

  /** Writes fragments, and applies the injected bug if there is one. */
  async #send(fragments: readonly Fragment[]): Promise<Awaited<ReturnType<ReportedStore["write"]>>> {
    const { plant } = this.#options;
    if (plant === undefined) return this.#store.write(fragments);
    this.#written += fragments.length;
    if (this.#written < plantedEvery) return this.#store.write(fragments);
    this.#written = 0;
    const [first, ...others] = fragments as [Fragment, ...Fragment[]];
    if (plant === "lost-report")
      return [{ status: "stored", durability: "process", copies: 1 }, ...(await this.#store.write(others))];
    const { hostId, timestampMs, bytes, idHigh, idLow } = first;
    const again = { hostId, timestampMs: timestampMs + 1, bytes, idHigh, idLow };
    return (await this.#store.write([...fragments, again])).slice(0, -1);
  }

  /** Reads the hosts in turn. Each result must contain everything that was acknowledged before the read began. */
  async #read(): Promise<void> {
    const { alarm, hosts, pauseMs } = this.#options;
    for (let host = 0; !this.#isStopped; host = (host + 1) % hosts) {
      const hostId = this.hostId(host);
      const required = this.#ledger.requiredOf(hostId);
      try {
        const found = await readReports(this.#store, hostId);
        if (this.#options.plant === undefined) {
          const { lost, doubled } = this.#ledger.judge(hostId, found, required);
          for (const text of [...lost, ...doubled]) alarm(`read under load: ${text}`);
        }
        this.#counts.reads++;
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.#counts.unreadable++;
      }
      await delay(pauseMs);
    }
  }
}

/** A report of three metrics that say the same in three ways. */
export function reportOf(hostId: string, timestampMs: number, value: number): Fragment {
  const sample = { labels: [], kind: Kind.gauge, flags: 0 };
  return fragmentFromSamples(hostId, timestampMs, [
    { ...sample, name: "number", value },
    { ...sample, name: "opposite", value: -value },
    { ...sample, name: "root", value: Math.sqrt(value) },
  ]);
}
