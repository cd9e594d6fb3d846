import { setTimeout as sleep } from "node:timers/promises";
import { classicHistogramBounds } from "@mon/otlp";
import type { QuerySource } from "@mon/query";
import { openSeries } from "@mon/query-node";
import type { Logger } from "@mon/runtime";
import type { LabelChange, OpenPart } from "@mon/shared-state";

interface LabelChangeDeps {
  readonly part: OpenPart<LabelChange | undefined, LabelChange>;
  /** Returns whether a member runs an earlier release. It is undefined for a standalone broker. */
  readonly hasOlderMembers: (() => boolean) | undefined;
  readonly source: QuerySource;
  readonly now: () => number;
  readonly logger: Pick<Logger, "info" | "debug">;
}

/** What applies to a store with samples until the change is decided. Its time will then be in the future. */
const notYet: LabelChange = { sinceMs: Number.POSITIVE_INFINITY, hasClassicHistograms: true };
/** The change is this far ahead, to cover senders whose clocks are fast, and the time in which all members learn of it. */
const leadMs = { standalone: 5_000, cluster: 15_000 } as const;
const retryMs = 200;
const waitMsMax = 5_000;
const searchTimeoutMs = 30_000;

/**
 * Decides the store's {@link LabelChange} once all brokers are upgraded. Labels then depend only on a sample's timestamp, so every
 * broker gives a sample the same ones, also when it is sent again.
 */
export class LabelChangeNode {
  readonly #deps: LabelChangeDeps;
  readonly #stopped = new AbortController();
  readonly #known = Promise.withResolvers<void>();
  #isPostponed = false;
  #wasEmpty = false;
  #running: Promise<void> | undefined;

  constructor(deps: LabelChangeDeps) {
    this.#deps = deps;
  }

  /** It is undefined during a start, when it may not be known yet which labels apply. */
  get current(): LabelChange | undefined {
    return this.#deps.part.state ?? (this.#isPostponed ? notYet : undefined);
  }

  /** Returns {@link current}, and waits a few seconds for it if necessary. */
  async settled(): Promise<LabelChange | undefined> {
    if (this.current === undefined)
      await Promise.race([this.#known.promise, sleep(waitMsMax, undefined, { ref: false })]);
    return this.current;
  }

  start(): void {
    this.#running = this.#run(this.#stopped.signal);
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#running;
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { part, logger } = this.#deps;
    for (let failures = 0; part.state === undefined && !signal.aborted; ) {
      await this.#decide(signal).catch((err: unknown) => {
        failures++;
        logger.debug({ err }, "could not decide the change of labels yet");
      });
      if (part.state !== undefined) break;
      // The only error is the abort, which ends the loop.
      await sleep(retryMs * Math.max(1, failures - 25), undefined, { signal, ref: false }).catch(() => {});
    }
    this.#known.resolve();
  }

  async #decide(signal: AbortSignal): Promise<void> {
    const { part, hasOlderMembers, source, now, logger } = this.#deps;
    if (!part.isCurrent) return;
    if (hasOlderMembers?.()) return this.#postpone();
    // Agents may write to a new cluster before it has agreed on the version of this command.
    this.#wasEmpty ||= (await source.view().hosts({ limit: 1_000 })).every(
      ({ lastSeenMs }) => lastSeenMs === 0,
    );
    if (this.#wasEmpty) return await part.propose({ sinceMs: 0, hasClassicHistograms: false }, { signal });
    this.#postpone();
    const hasClassicHistograms = await this.#findClassicHistograms(signal);
    const sinceMs = Math.round(now()) + (hasOlderMembers ? leadMs.cluster : leadMs.standalone);
    await part.propose({ sinceMs, hasClassicHistograms }, { signal });
    logger.info({ ...part.state }, "the labels of OTLP streams and HA pairs change at this timestamp");
  }

  #postpone(): void {
    this.#isPostponed = true;
    this.#wasEmpty = false;
    this.#known.resolve();
  }

  /** A store that is too large to search counts as having some, because that keeps all queries working. */
  async #findClassicHistograms(stopped: AbortSignal): Promise<boolean> {
    const timeout = AbortSignal.timeout(searchTimeoutMs);
    const bounds = classicHistogramBounds().map((bound) => bound.replace(".", "\\."));
    const { source } = await openSeries(this.#deps.source);
    try {
      const batches = source.select({
        matchers: [
          { label: "__name__", type: "=~", value: ".+_bucket" },
          { label: "le", type: "=~", value: bounds.join("|") },
        ],
        afterMs: 0,
        untilMs: Math.round(this.#deps.now()),
        lastOnly: true,
        signal: AbortSignal.any([stopped, timeout]),
      });
      for await (const batch of batches) if (batch.length > 0) return true;
      return false;
    } catch (error) {
      if (timeout.aborted) return true;
      throw error;
    }
  }
}
