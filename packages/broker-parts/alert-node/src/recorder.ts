import type { RuleStore } from "@mon/alerts";
import type { Clock } from "@mon/base/internal";
import type { Logger } from "@mon/runtime";
import type { Registry } from "prom-client";
import { type Evaluated, GroupRunner } from "./group-runner.ts";
import { HostHistory, repeatMs } from "./host-history.ts";
import type { HostStates } from "./host-states.ts";
import { samplesOfMetrics } from "./own-metrics.ts";
import { type Senders, samplesOfSenders } from "./sender-series.ts";

/** The sources and the destination of a {@link Recorder}. */
export interface RecorderDeps {
  readonly nodeId: string;
  readonly store: Pick<RuleStore, "select" | "write">;
  readonly metrics: Pick<Registry, "getMetricsAsJSON">;
  readonly hostStates: HostStates;
  readonly senders: Senders;
  /** Whether this broker evaluates the group with a key. */
  readonly isOwn: (key: string) => boolean;
  /** The evaluation interval of rules. */
  readonly everyMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Records the brokers' own knowledge as series, for queries and rules. Each broker records its metrics and the data from
 * its senders' heartbeats. One broker also records the states of all hosts.
 */
export class Recorder {
  readonly #deps: RecorderDeps;
  readonly #hosts: GroupRunner<Evaluated>;
  readonly #own: GroupRunner<Evaluated>;

  constructor(deps: RecorderDeps) {
    const { nodeId, store, metrics, hostStates, senders, isOwn, everyMs } = deps;
    this.#deps = deps;
    this.#hosts = this.#runner("states of hosts", isOwn, () => new HostHistory(store, hostStates));
    this.#own = this.#runner(
      "metrics of the broker",
      () => true,
      () => ({
        restore: async () => {},
        evaluate: async (atMs) =>
          await store.write(
            [...(await samplesOfMetrics(metrics, nodeId)), ...samplesOfSenders(senders)],
            atMs,
          ),
      }),
    );
    this.setInterval(everyMs);
  }

  /** Records host changes at every rule interval, and metrics at every fourth, but both at least once a minute. */
  setInterval(everyMs: number): void {
    this.#hosts.setInterval(Math.min(everyMs, repeatMs));
    this.#own.setInterval(Math.min(4 * everyMs, repeatMs));
  }

  start(): void {
    this.#hosts.start();
    this.#own.start();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#hosts.stop(), this.#own.stop()]);
  }

  #runner(key: string, isOwn: (key: string) => boolean, create: () => Evaluated): GroupRunner<Evaluated> {
    const { clock, logger } = this.#deps;
    return new GroupRunner({
      key,
      create,
      clock,
      logger,
      intervalMs: repeatMs,
      isOwn: () => isOwn(key),
      changed: () => {},
    });
  }
}
