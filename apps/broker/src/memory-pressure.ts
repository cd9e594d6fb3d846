import { memoryLimitBytes, privateMemoryBytes } from "@mon/runtime";
import { beginReturningCollection } from "./garbage-collection.ts";

/** The share of its limit from which a process is under pressure. The rest is for peaks, and for the files that it reads. */
const pressureShare = 2 / 3;
/** Under pressure the process collects each time it has grown by this share of its limit. */
const growthShare = 1 / 16;
const checkMs = 1_000;

/**
 * Decides when a process returns memory. V8 knows only its own heap: it lets garbage pile up, and keeps the pages of its highest
 * peak, while the threads and buffers beside it fill the container.
 */
export class MemoryPressure {
  readonly #limitBytes: number;
  /** The least memory of the process since the last collection began. */
  #leastBytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /** To be called every second or so. @returns whether to collect now */
  shouldCollect(privateBytes: number): boolean {
    const isDue =
      privateBytes > pressureShare * this.#limitBytes &&
      privateBytes > this.#leastBytes + growthShare * this.#limitBytes;
    if (isDue || privateBytes < this.#leastBytes) this.#leastBytes = privateBytes;
    return isDue;
  }
}

/** Watches this process until it ends. */
export function returnMemoryUnderPressure(): void {
  const pressure = new MemoryPressure(memoryLimitBytes());
  setInterval(() => {
    if (pressure.shouldCollect(privateMemoryBytes())) beginReturningCollection();
  }, checkMs).unref();
}
