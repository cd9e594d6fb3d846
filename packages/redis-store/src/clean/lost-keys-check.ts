import { blockMs } from "@mon/store";
import type { HostKey } from "../keys/host-key.ts";
import { ask } from "../read/ask.ts";
import type { WriterHost } from "../write/writer-host.ts";
import type { WriterHosts } from "../write/writer-hosts.ts";
import { createCleaningDutyCycle, finish, type RestoreSeriesDeps, restoreSeries } from "./restore-series.ts";
import { Restorer, type RestorerDeps } from "./restorer.ts";

export interface LostKeysCheckDeps extends RestorerDeps, RestoreSeriesDeps {
  readonly writerHosts: WriterHosts;
}

/** Hosts whose series are restored at once. */
const restoredAtOnce = 16;
/** How often hosts are checked, in milliseconds. */
const intervalMs = 1_000;
/** Hosts checked at a time, at least: a thousandth of a server's time. Of many each is checked once a minute. */
const hostsMin = 250;
const checksPerRound = 60;

/**
 * Looks whether what leads to data is still there for hosts that are being written to: a writer sets it once for many reports, and does
 * not notice when the server evicts a key or a client deletes one (R14). What is lost is restored.
 */
export class LostKeysCheck {
  readonly #deps: LostKeysCheckDeps;
  /** Hosts whose older series are yet to be restored: at most as many as a writer remembers. */
  readonly #unfinished = new Map<string, AsyncGenerator<void>>();
  readonly #closed = new AbortController();
  #timer: NodeJS.Timeout | undefined;
  #checking: Promise<void> = Promise.resolve();
  #finishing: Promise<void> | undefined;

  constructor(deps: LostKeysCheckDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#timer = setTimeout(() => {
      this.#checking = this.#check().then(() => {
        if (!this.#closed.signal.aborted) this.start();
      });
    }, intervalMs).unref();
  }

  /** Ends what is under way. */
  async close(): Promise<void> {
    this.#closed.abort();
    clearTimeout(this.#timer);
    await this.#checking;
    await this.#finishing;
  }

  async #check(): Promise<void> {
    const { writerHosts } = this.#deps;
    const due = Math.max(hostsMin, Math.ceil(writerHosts.written.size / checksPerRound));
    const written: [writerHost: WriterHost, startMs: number][] = [];
    for (const [writerHost, startMs] of writerHosts.written) {
      if (written.length === due) break;
      writerHosts.written.delete(writerHost);
      if (writerHost.series.size > 0) written.push([writerHost, startMs]);
    }
    try {
      await this.#find(written);
    } catch {
      // As while a server is away: they are due again.
      for (const [writerHost, startMs] of written)
        if (!writerHosts.written.has(writerHost)) writerHosts.written.set(writerHost, startMs);
    }
    await this.#restore([...writerHosts.lost].slice(0, hostsMin));
  }

  /** Restores what leads to the data of hosts, and notes those that have lost their series. */
  async #find(written: readonly (readonly [writerHost: WriterHost, startMs: number])[]): Promise<void> {
    const replies = await ask(
      this.#deps.servers,
      written.map(([writerHost, startMs]) => ({
        slot: writerHost.slot,
        encode: (commands) => {
          for (const key of [writerHost.bucketKey(startMs), writerHost.indexKey])
            commands.begin(2).text("EXISTS").text(key);
        },
      })),
    );
    const keys = written.flatMap(([{ hostId }, startMs], i): HostKey[] => {
      const [bucket, index] = replies[i]!;
      if (bucket === 1) return [{ kind: "metrics", hostId, startMs, endMs: startMs + blockMs }];
      // Other buckets may have been written since, and the registry has to lead to them.
      return index === 1 ? [{ kind: "index", hostId }] : [];
    });
    const restorer = new Restorer(this.#deps, [], false);
    await restorer.restore(keys);
    for (const hostId of restorer.nameless) this.#deps.writerHosts.lost.add(hostId);
  }

  /** Restores the series in use of hosts, and has the older ones follow. */
  async #restore(hostIds: readonly string[]): Promise<void> {
    // Those that lose keys meanwhile are noted again.
    for (const hostId of hostIds) this.#deps.writerHosts.lost.delete(hostId);
    for (let begin = 0; begin < hostIds.length; begin += restoredAtOnce)
      await Promise.all(
        hostIds.slice(begin, begin + restoredAtOnce).map(async (hostId) => {
          const steps = restoreSeries(this.#deps, hostId);
          const isDone = await this.#attempt(hostId, async () => (await steps.next()).done);
          if (isDone === false) this.#unfinished.set(hostId, steps);
        }),
      );
    if (this.#unfinished.size > 0) this.#finishing ??= this.#finish();
  }

  /** Does some of the work for a host that has lost its series. When that fails, all of it is due again. */
  async #attempt<T>(hostId: string, work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work();
    } catch {
      this.#deps.writerHosts.lost.add(hostId);
      return undefined;
    }
  }

  /** Restores older series, one host after the other. */
  async #finish(): Promise<void> {
    const dutyCycle = createCleaningDutyCycle();
    for (const [hostId, steps] of this.#unfinished) {
      this.#unfinished.delete(hostId);
      await this.#attempt(hostId, () => finish(steps, dutyCycle, this.#closed.signal));
    }
    this.#finishing = undefined;
  }
}
