import { InvalidInputError } from "@mon/base/internal";
import type { RegistryTransition } from "./host-registry.ts";

export type FeedItem =
  | { readonly is: "transition"; readonly transition: RegistryTransition }
  /** The watcher fell behind and missed `count` transitions. It has to read the whole list of hosts again. */
  | { readonly is: "missed"; readonly count: number };

export interface WatchOptions {
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal;
  /** The number of transitions that are buffered for the watcher. Default 1,024. Beyond it, the oldest are reported as missed. */
  readonly bufferMax?: number;
  /** Selects the transitions to receive. Default: all. */
  readonly filter?: (transition: RegistryTransition) => boolean;
}

export interface FeedStats {
  readonly watchers: number;
  readonly published: number;
  readonly missed: number;
}

interface Watcher {
  readonly buffer: RegistryTransition[];
  readonly bufferMax: number;
  readonly filter: (transition: RegistryTransition) => boolean;
  missed: number;
  wake: (() => void) | undefined;
  isOver: boolean;
  end: () => void;
}

/** Publishes transitions to watchers. Each has its own bounded buffer, so a slow watcher does not delay others. */
export class TransitionFeed {
  readonly #watchers = new Set<Watcher>();
  readonly #watchersMax: number;
  #published = 0;
  #missed = 0;

  /** @param watchersMax - the maximum number of watchers. Default 1,000 */
  constructor(watchersMax = 1_000) {
    this.#watchersMax = watchersMax;
  }

  /** Adds transitions to each watcher's buffer. It never blocks. */
  publish(transitions: readonly RegistryTransition[]): void {
    this.#published += transitions.length;
    for (const watcher of this.#watchers) {
      for (const transition of transitions) if (watcher.filter(transition)) watcher.buffer.push(transition);
      const over = watcher.buffer.length - watcher.bufferMax;
      if (over > 0) {
        watcher.buffer.splice(0, over);
        watcher.missed += over;
        this.#missed += over;
      }
      if (watcher.buffer.length > 0) watcher.wake?.();
    }
  }

  /**
   * Subscribes to transitions, starting at this call and not at the first `next`. They arrive in the order of publication. The
   * iteration ends when the signal aborts, the feed closes, or the caller leaves the loop. Calls of `next` must not overlap.
   *
   * @throws {RangeError} when there are too many watchers
   */
  watch({
    signal,
    bufferMax = 1_024,
    filter = () => true,
  }: WatchOptions = {}): AsyncIterableIterator<FeedItem> {
    if (this.#watchers.size >= this.#watchersMax)
      throw new InvalidInputError(`the limit of ${this.#watchersMax} watchers is reached: close one first`);
    const watcher: Watcher = {
      buffer: [],
      bufferMax,
      filter,
      missed: 0,
      wake: undefined,
      isOver: false,
      end,
    };
    const watchers = this.#watchers;
    function end(): void {
      watcher.isOver = true;
      watchers.delete(watcher);
      signal?.removeEventListener("abort", end);
      watcher.wake?.();
    }
    watchers.add(watcher);
    if (signal?.aborted) end();
    else signal?.addEventListener("abort", end);
    return {
      next: () => nextOf(watcher),
      return: async () => {
        end();
        return { done: true, value: undefined };
      },
      [Symbol.asyncIterator]() {
        return this;
      },
    };
  }

  /** Ends each iteration after its buffered items. */
  close(): void {
    for (const watcher of this.#watchers) watcher.end();
  }

  stats(): FeedStats {
    return { watchers: this.#watchers.size, published: this.#published, missed: this.#missed };
  }
}

async function nextOf(watcher: Watcher): Promise<IteratorResult<FeedItem, undefined>> {
  while (watcher.missed === 0 && watcher.buffer.length === 0) {
    if (watcher.isOver) return { done: true, value: undefined };
    await new Promise<void>((resolve) => {
      watcher.wake = resolve;
    });
    watcher.wake = undefined;
  }
  if (watcher.missed > 0) {
    const count = watcher.missed;
    watcher.missed = 0;
    return { done: false, value: { is: "missed", count } };
  }
  return { done: false, value: { is: "transition", transition: watcher.buffer.shift()! } };
}
