import { setTimeout as sleep } from "node:timers/promises";
import { createClient, type MonClient } from "@mon/client";
import { SimulatedHost } from "../install/simulated-host.ts";

export const liveHosts = 1_000;
export const reportIntervalMs = 5_000;
export const replacedHostsPerMinute = 600;
export const queryPauseMs = 3_000;
/** The queries, which are sent in rotation and cover all hosts. A range query looks back by `rangeSeconds`. */
const queries: readonly { readonly query: string; readonly rangeSeconds?: number }[] = [
  { query: "system_cpu_load_average_1m", rangeSeconds: 120 },
  { query: "topk(5, system_filesystem_utilization_ratio)" },
  { query: "sum by (disk_io_direction) (rate(system_disk_io_bytes_total[1m]))", rangeSeconds: 120 },
  { query: "avg by (cpu_mode) (system_cpu_utilization_ratio)" },
];

const tickMs = 100;

/** Reports of a fleet whose hosts come and go, and queries over all of them. */
export class Workload implements AsyncDisposable {
  queriesAnswered = 0;
  queriesFailed = 0;
  readonly #client: MonClient;
  readonly #stop = new AbortController();
  readonly #running: Promise<unknown>;

  constructor({ grpc, http }: { readonly grpc: string; readonly http: string }) {
    this.#client = createClient({ brokers: [grpc] });
    this.#client.start();
    this.#running = Promise.all([this.#report(), this.#query(http)]);
  }

  get samples(): MonClient["ledger"]["samples"] {
    return this.#client.ledger.samples;
  }

  async #report(): Promise<void> {
    const hosts = Array.from({ length: liveHosts }, (_, number) => new SimulatedHost(number));
    const startMs = Date.now();
    for (let [sent, replaced] = [0, 0]; !this.#stop.signal.aborted; await sleep(tickMs)) {
      const elapsedMs = Date.now() - startMs;
      for (; replaced < (elapsedMs * replacedHostsPerMinute) / 60_000; replaced++)
        hosts[replaced % liveHosts] = new SimulatedHost(liveHosts + replaced);
      for (; sent < (elapsedMs * liveHosts) / reportIntervalMs; sent++)
        this.#client.report(hosts[sent % liveHosts]!.report(startMs + (sent * reportIntervalMs) / liveHosts));
    }
  }

  async #query(url: string): Promise<void> {
    for (let turn = 0; !this.#stop.signal.aborted; turn++) {
      await sleep(queryPauseMs);
      const { query, rangeSeconds } = queries[turn % queries.length]!;
      const end = Date.now() / 1_000;
      const [route, range] =
        rangeSeconds === undefined
          ? ["query", ""]
          : ["query_range", `&start=${end - rangeSeconds}&end=${end}&step=15`];
      try {
        const response = await fetch(`${url}/api/v1/${route}?query=${encodeURIComponent(query)}${range}`);
        const body = await response.text();
        if (!response.ok) throw new Error(body);
        this.queriesAnswered++;
      } catch (error) {
        this.queriesFailed++;
        console.error(`bench: ${query} failed: ${(error as Error).message}`);
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#running;
    await this.#client.stop();
  }
}
