import type { Clock, Timer } from "../node/clock.ts";

/** A scheduled callback. */
class Event implements Timer {
  at: number;
  order: number;
  readonly run: () => void;
  /** The process that runs the callback. The event waits while that process is paused, and is dropped if it is dead. */
  readonly owner: Owner;
  cancelled = false;

  constructor(at: number, order: number, run: () => void, owner: Owner) {
    this.at = at;
    this.order = order;
    this.run = run;
    this.owner = owner;
  }

  cancel(): void {
    this.cancelled = true;
  }
}

type Owner = SimProcess | (() => SimProcess | undefined) | undefined;

/**
 * An event loop in virtual time, shared by all processes of a simulation. Events run in order of due time, and ties run in
 * the order in which they were scheduled. Time advances only between events.
 */
export class VirtualLoop {
  #heap: Event[] = [];
  #order = 0;
  #now = 0;

  /** Milliseconds since the beginning. */
  get now(): number {
    return this.#now;
  }

  /** Number of scheduled events. */
  get size(): number {
    return this.#heap.length;
  }

  /**
   * @param owner - the process that runs the callback, or a function that finds it when the event is due. An event without
   *   an owner always runs.
   */
  schedule(delayMs: number, run: () => void, owner?: Owner): Timer {
    const event = new Event(this.#now + Math.max(0, delayMs), this.#order++, run, owner);
    this.#push(event);
    return event;
  }

  /**
   * Runs events one at a time, and drains the microtask queue after each.
   *
   * @param until - the time to stop at
   * @param after - called after each event with its process, or `null` if it had none; return false to stop
   * @returns true if `after` stopped the loop, and false if no more events were due by `until`
   */
  async run(until: number, after: (process: SimProcess | null) => boolean): Promise<boolean> {
    for (;;) {
      const ran = this.#next(until);
      if (ran === undefined) {
        return false;
      }
      await settled();
      if (!after(ran)) {
        return true;
      }
    }
  }

  /** Runs the next event and returns its process, or null if it has none. Returns undefined when nothing is due. */
  #next(until: number): SimProcess | null | undefined {
    for (;;) {
      const event = this.#heap[0];
      if (event === undefined || event.at > until) {
        this.#now = Number.isFinite(until) ? Math.max(this.#now, until) : this.#now;
        return undefined;
      }
      this.#pop();
      if (event.cancelled) {
        continue;
      }
      this.#now = event.at;
      const process = typeof event.owner === "function" ? event.owner() : event.owner;
      if (process?.state === "dead") {
        continue;
      }
      if (process?.state === "paused") {
        process.hold(() => {
          event.at = this.#now;
          event.order = this.#order++;
          this.#push(event);
        });
        continue;
      }
      event.run();
      return process ?? null;
    }
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >>> 1;
      if (!before(event, heap[parent]!)) {
        break;
      }
      heap[at] = heap[parent]!;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop()!;
    if (heap.length === 0) {
      return;
    }
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) {
        break;
      }
      if (child + 1 < heap.length && before(heap[child + 1]!, heap[child]!)) {
        child++;
      }
      if (!before(heap[child]!, last)) {
        break;
      }
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = last;
  }
}

/**
 * The clock and timers of a simulated process. Its clock can be skewed, it can be paused and resumed (SIGSTOP, SIGCONT),
 * and once it is killed none of its events run.
 */
export class SimProcess implements Clock {
  /** The id of the host. */
  readonly id: string;
  /** The host id plus the number of this process on that host. */
  readonly name: string;
  /** A number for {@link name}, to be added to a trace. */
  readonly fingerprint: number;
  readonly #loop: VirtualLoop;
  #state: "running" | "paused" | "dead" = "running";
  #held: (() => void)[] = [];
  /** How far the clock is ahead. */
  offsetMs = 0;
  /** The speed of the clock; 1 means no drift. */
  rate = 1;

  /** @param run - the number of this process on its host */
  constructor(id: string, run: number, loop: VirtualLoop) {
    this.id = id;
    this.name = `${id}#${run}`;
    let fingerprint = run;
    for (let at = 0; at < id.length; at++) {
      fingerprint = (Math.imul(fingerprint, 31) + id.charCodeAt(at)) | 0;
    }
    this.fingerprint = fingerprint;
    this.#loop = loop;
  }

  get state(): "running" | "paused" | "dead" {
    return this.#state;
  }

  now(): number {
    return Math.floor(EPOCH_MS + this.offsetMs + this.#loop.now * this.rate);
  }

  setTimeout(callback: () => void, delayMs: number): Timer {
    return this.#loop.schedule(delayMs / this.rate, callback, this);
  }

  setImmediate(callback: () => void): Timer {
    return this.#loop.schedule(0, callback, this);
  }

  /** Pauses the process. Events that become due meanwhile are held back. */
  pause(): void {
    if (this.#state === "running") {
      this.#state = "paused";
    }
  }

  /** Resumes the process. Events that were held back run now, in order. */
  resume(): void {
    if (this.#state === "paused") {
      this.#state = "running";
      for (const release of this.#held.splice(0)) {
        release();
      }
    }
  }

  kill(): void {
    this.#state = "dead";
    this.#held = [];
  }

  /** Defers `release` until {@link resume}. */
  hold(release: () => void): void {
    this.#held.push(release);
  }
}

function before(a: Event, b: Event): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}

/** Resolves when all promises that can settle without time passing have settled. */
function settled(): Promise<void> {
  return new Promise(whenSettled);
}

function whenSettled(resolve: () => void): void {
  // biome-ignore lint/style/noRestrictedGlobals: only the host knows the end of its microtasks; no time passes.
  process.nextTick(resolve);
}

const EPOCH_MS = 1_767_225_600_000;
