import type { RedisStore } from "../src/index.ts";
import { Corpus, intervalMs } from "./corpus.ts";
import { measure } from "./measure.ts";
import { assertStored, BenchServer } from "./server.ts";

const hosts = 100;
const metrics = 10;
/** Reports of each host in a flush. */
const reportsPerFlush = 5;
/** Reports of each host that are read. */
const newestReports = 10;

/** A server with a store that holds approximately a given number of reports. */
export class Stock implements AsyncDisposable {
  readonly #server: BenchServer;
  readonly #count: number;
  #store: RedisStore;
  #corpus: Corpus;
  /** The number of reports written for each host. */
  #rounds = 0;

  private constructor(server: BenchServer, store: RedisStore, count: number) {
    this.#server = server;
    this.#store = store;
    this.#count = count;
    this.#corpus = corpusFor(count);
  }

  static async of(count: number): Promise<Stock> {
    const server = await BenchServer.start();
    const stock = new Stock(server, await server.open(), count);
    await stock.#fill();
    return stock;
  }

  /** Writes more flushes, and returns the microseconds per report. */
  async write(flushes: number): Promise<number> {
    if (this.#rounds * hosts > 2 * this.#count) await this.#begin();
    const all = Array.from({ length: flushes }, () => this.#next(reportsPerFlush));
    const { seconds } = await measure(this.#server.pid, async () => {
      for (const fragments of all) assertStored(await this.#store.write(fragments));
    });
    return (seconds * 1e6) / (flushes * reportsPerFlush * hosts);
  }

  /** Reads the newest reports of each host. @returns microseconds a report */
  async read(): Promise<number> {
    const endMs = this.#corpus.startMs + (this.#rounds - 1) * intervalMs;
    const startMs = endMs - (newestReports - 1) * intervalMs;
    const { seconds } = await measure(this.#server.pid, async () => {
      for (const hostId of this.#corpus.hosts) {
        let reports = 0;
        for await (const { columns } of this.#store.read({ hostId, startMs, endMs }))
          reports += columns[0]!.timestampsMs.length;
        if (reports !== newestReports) throw new Error(`expected ${newestReports} reports, got ${reports}`);
      }
    });
    return (seconds * 1e6) / (hosts * newestReports);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#store.close();
    await this.#server[Symbol.asyncDispose]();
  }

  /** Empties the server and fills it again. */
  async #begin(): Promise<void> {
    await this.#store.close();
    await this.#server.empty();
    this.#store = await this.#server.open();
    this.#corpus = corpusFor(this.#count);
    this.#rounds = 0;
    await this.#fill();
  }

  async #fill(): Promise<void> {
    const rounds = this.#count / hosts;
    while (this.#rounds < rounds)
      assertStored(await this.#store.write(this.#next(Math.min(50, rounds - this.#rounds))));
  }

  #next(rounds: number) {
    this.#rounds += rounds;
    return this.#corpus.catchUp(this.#rounds - rounds, rounds, 0, hosts);
  }
}

/** Returns a corpus whose last reports are at the current time. */
function corpusFor(count: number): Corpus {
  return new Corpus(hosts, metrics, Date.now() - (count / hosts) * intervalMs);
}
