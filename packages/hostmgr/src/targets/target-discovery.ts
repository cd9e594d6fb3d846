import { isDeepStrictEqual } from "node:util";
import { assertOptionNames, Backoff, type Clock, sleep } from "@mon/base/internal";
import { errorText } from "./error-text.ts";
import type { TargetGroup, TargetSink, TargetSource } from "./target-source.ts";

/** The options of a {@link TargetDiscovery}. */
export interface TargetDiscoveryOptions {
  readonly clock: Clock;
  /** Called when the groups, the state or the error have changed. Must not throw. */
  readonly onChange?: (() => void) | undefined;
  /** An update with more targets is a failure. Default: 1,000,000; Kubernetes supports 300,000 containers. */
  readonly targetsMax?: number | undefined;
}

/** The health of a source. */
export interface DiscoveryStatus {
  /** A source is `pending` until its first result. */
  readonly state: "pending" | "up" | "failing";
  /** Why the source is failing, on one line; empty in the other states. */
  readonly error: string;
  readonly targetCount: number;
  /** The time of the last update without an error, or 0 before the first. */
  readonly updatedAtMs: number;
}

const errorLengthMax = 1_000;

/** Runs a source and keeps its targets. While the source fails, its last targets stay, and {@link status} has the error. */
export class TargetDiscovery {
  readonly #source: TargetSource;
  readonly #options: TargetDiscoveryOptions;
  readonly #stopped = new AbortController();
  readonly #backoff = new Backoff({ msMin: 1_000, msMax: 30_000 });
  #running: Promise<void> | undefined;
  #groups: readonly TargetGroup[] = [];
  #status: DiscoveryStatus = { state: "pending", error: "", targetCount: 0, updatedAtMs: 0 };

  constructor(source: TargetSource, options: TargetDiscoveryOptions) {
    assertOptionNames("TargetDiscovery", options, ["clock", "onChange", "targetsMax"]);
    this.#source = source;
    this.#options = options;
  }

  /** The groups that have targets. A group that has not changed stays the same object, and so does the list. */
  get groups(): readonly TargetGroup[] {
    return this.#groups;
  }

  get status(): DiscoveryStatus {
    return this.#status;
  }

  /** Starts the source, without waiting for its first result. Does nothing a second time, or after {@link stop}. */
  start(): void {
    this.#running ??= this.#run(this.#stopped.signal);
  }

  /** Ends all changes at once, and resolves when the source has stopped. Idempotent. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#running;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #run(signal: AbortSignal): Promise<void> {
    const sink: TargetSink = {
      update: (groups, error = "") => this.#update(groups, error),
      fail: (error) => this.#set(this.#groups, error || "unknown error"),
    };
    while (!signal.aborted) {
      try {
        return await this.#source.run(sink, signal);
      } catch (error) {
        sink.fail(errorText(error));
      }
      // The wait rejects only when the signal is aborted, which also ends the loop.
      await sleep(this.#options.clock, this.#backoff.next(), signal).catch(() => {});
    }
  }

  #update(groups: readonly TargetGroup[], error: string): void {
    const { targetsMax = 1_000_000 } = this.#options;
    const count = targetCountOf(groups);
    if (count <= targetsMax) this.#set(reuseUnchanged(groups, this.#groups), error);
    else this.#set(this.#groups, `the source has ${count} targets, more than the limit of ${targetsMax}`);
  }

  #set(groups: readonly TargetGroup[], fullError: string): void {
    if (this.#stopped.signal.aborted) return;
    const error = fullError.slice(0, errorLengthMax).replace(/[\s\p{Cc}]+/gu, " ");
    const state = error === "" ? "up" : "failing";
    if (state === "up") this.#backoff.reset();
    const isChanged = groups !== this.#groups || state !== this.#status.state || error !== this.#status.error;
    const updatedAtMs = state === "up" ? this.#options.clock.now() : this.#status.updatedAtMs;
    this.#groups = groups;
    this.#status = { state, error, targetCount: targetCountOf(groups), updatedAtMs };
    if (isChanged) this.#options.onChange?.();
  }
}

function reuseUnchanged(
  groups: readonly TargetGroup[],
  previous: readonly TargetGroup[],
): readonly TargetGroup[] {
  const previousById = new Map(previous.map((group) => [group.id, group]));
  const next = groups
    .filter(({ targets }) => targets.length > 0)
    .map((group) => {
      const old = previousById.get(group.id);
      return old !== undefined && isDeepStrictEqual(old, group) ? old : group;
    });
  return next.length === previous.length && next.every((group, i) => group === previous[i]) ? previous : next;
}

function targetCountOf(groups: readonly TargetGroup[]): number {
  return groups.reduce((count, { targets }) => count + targets.length, 0);
}
