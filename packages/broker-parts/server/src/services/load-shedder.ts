import { OverloadError, type RequestGate } from "@mon/intake";
import { addCounter, addGauge } from "@mon/runtime";
import type { Registry } from "prom-client";

/** The dependencies of a {@link LoadShedder}. Times are in milliseconds. */
export interface LoadShedderDeps {
  readonly monotonicNow: () => number;
  /** The total time in which the event loop was not waiting. */
  readonly busyMs: () => number;
  /** The recent share of such time at the busiest of the brokers that store a part of this one's writes. */
  readonly peerBusyShare: () => number;
}

interface Waiter {
  readonly sinceMs: number;
  readonly end: (refusal?: Error) => void;
}

/** How long a write may take on average once it is admitted. It is half the timeout of a copy, which is only a part of it. */
const targetMs = 1_000;
const periodMs = 500;
/** The time constant of the averages. Writes finish in bursts, and a flush pauses them, so one period says little. */
const smoothingMs = 3_000;
/** Limiting begins when an event loop is busy for the first of these shares of the time, and ends below the second. */
const busyShares = { saturated: 0.8, relaxed: 0.5 } as const;
/** This many writes keep the CPU busy while some of them wait for disks and peers. */
const limitMin = 8;
/** While more than `length` writes wait, those that have waited for `waitMs` are refused. A shorter queue only slows its senders. */
const longQueue = { length: 16, waitMs: 1_000 } as const;
/** An overload is over when no write has had to wait for this long. */
const overloadMemoryMs = 10_000;

/**
 * Limits the number of writes in progress while there is too little CPU time for them. Admitted writes would otherwise all be late, and
 * would delay the heartbeats, so that brokers suspect each other. The others wait and are refused before they are decoded.
 *
 * By Little's law, the limit is the throughput times {@link targetMs}. It applies only while the CPU is saturated, because fewer
 * writes would not make a slow disk or network any faster.
 */
export class LoadShedder implements RequestGate {
  readonly #deps: LoadShedderDeps;
  /** The oldest is first. */
  readonly #waiters = new Set<Waiter>();
  #limit = Number.POSITIVE_INFINITY;
  #inside = 0;
  #refused = 0;
  /** Moving averages of the finished writes per millisecond, and of the share of the time in which the event loop is busy. */
  #perMs = 0;
  #ownShare = 0;
  #limitedAtMs = Number.NEGATIVE_INFINITY;
  #waitedAtMs = Number.NEGATIVE_INFINITY;
  #updatedAtMs: number;
  /** `insideMs` is the sum of the times that writes have spent inside during the period. */
  #period: { readonly startMs: number; readonly busyMs: number; insideMs: number; finished: number };

  constructor(deps: LoadShedderDeps) {
    this.#deps = deps;
    this.#updatedAtMs = deps.monotonicNow();
    this.#period = { startMs: this.#updatedAtMs, busyMs: deps.busyMs(), insideMs: 0, finished: 0 };
  }

  /** Whether writes have recently had to wait. Work that can be postponed should be. */
  get isOverloaded(): boolean {
    return this.#deps.monotonicNow() - this.#waitedAtMs < overloadMemoryMs;
  }

  tryEnter(hasTurn = false): boolean {
    this.#update();
    this.#serveWaiters();
    if (this.#inside >= this.#limit && !hasTurn) return false;
    this.#inside++;
    return true;
  }

  async enter(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.tryEnter()) return;
    this.#waitedAtMs = this.#updatedAtMs;
    await new Promise<void>((resolve, reject) => {
      const abort = (): void => waiter.end(signal.reason);
      const waiter: Waiter = {
        sinceMs: this.#updatedAtMs,
        end: (refusal) => {
          this.#waiters.delete(waiter);
          signal.removeEventListener("abort", abort);
          if (refusal === undefined) return resolve();
          this.#refused++;
          reject(refusal);
        },
      };
      signal.addEventListener("abort", abort);
      this.#waiters.add(waiter);
    });
  }

  leave(): void {
    this.#update();
    this.#inside--;
    this.#period.finished++;
    this.#serveWaiters();
  }

  addTo(registry: Registry): void {
    addGauge(
      registry,
      "mon_intake_waiting_writes",
      "Writes that wait because the broker is overloaded.",
      () => this.#waiters.size,
    );
    addCounter(
      registry,
      "mon_intake_shed_writes_total",
      "Writes that were refused because the broker was overloaded.",
      () => this.#refused,
    );
  }

  #serveWaiters(): void {
    for (const waiter of this.#waiters) {
      if (this.#inside < this.#limit) {
        this.#inside++;
        waiter.end();
      } else if (
        this.#waiters.size > longQueue.length &&
        this.#updatedAtMs - waiter.sinceMs >= longQueue.waitMs
      )
        waiter.end(new OverloadError());
      else return;
    }
  }

  /** Writes drive the measurement, so that an idle broker needs no timer. */
  #update(): void {
    const nowMs = this.#deps.monotonicNow();
    this.#period.insideMs += this.#inside * (nowMs - this.#updatedAtMs);
    this.#updatedAtMs = nowMs;
    const { startMs, insideMs, finished } = this.#period;
    const lengthMs = nowMs - startMs;
    if (lengthMs < periodMs) return;
    const busyMs = this.#deps.busyMs();
    const ownShare = (busyMs - this.#period.busyMs) / lengthMs;
    this.#period = { startMs: nowMs, busyMs, insideMs: 0, finished: 0 };
    const weight = 1 - Math.exp(-lengthMs / smoothingMs);
    this.#perMs += weight * (finished / lengthMs - this.#perMs);
    this.#ownShare += weight * (ownShare - this.#ownShare);
    const peerShare = this.#deps.peerBusyShare();
    if (this.#limit === Number.POSITIVE_INFINITY) {
      if (Math.max(ownShare, peerShare) < busyShares.saturated || insideMs <= targetMs * finished) return;
      // The averages still include the time before the overload.
      this.#perMs = Math.max(this.#perMs, finished / lengthMs);
      this.#ownShare = Math.max(this.#ownShare, ownShare);
      this.#limitedAtMs = nowMs;
    }
    const share = Math.min(1, Math.max(this.#ownShare, peerShare));
    const isNeeded =
      share >= busyShares.relaxed && nowMs - Math.max(this.#limitedAtMs, this.#waitedAtMs) < overloadMemoryMs;
    // Spare CPU time shows that the limit costs throughput, so writes may then take longer.
    this.#limit = isNeeded
      ? Math.max(limitMin, (this.#perMs * targetMs) / share ** 2)
      : Number.POSITIVE_INFINITY;
  }
}
