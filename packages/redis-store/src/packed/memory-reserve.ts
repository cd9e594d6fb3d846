import type { Reserve, ReserveDeps } from "@mon/store-engine/internal";
import type { ServerMemory } from "../servers/write-guard.ts";

export interface MemoryReserveDeps extends ReserveDeps {
  /** Returns the last readings of the primaries that have a `maxmemory`. */
  readonly memory: () => readonly ServerMemory[];
  /** Returns the name of the primary that has the journals. */
  readonly ofJournals: () => string | undefined;
}

const MiB = 2 ** 20;
/** Reports are refused when less than this share of `maxmemory` is free, up to a size. The broker warns well before, at 90%. */
const floor = { share: 1 / 32, bytesMax: 64 * MiB } as const;
/** What a rewrite needs besides its segment. */
const batchBytes = MiB;

/**
 * Refuses reports shortly before the primary of the journals is full. New segments avoid the others when those are. Flushes, deletes and
 * the rewrite of one segment may exceed `maxmemory`, because they free memory afterwards.
 */
export class MemoryReserve implements Reserve {
  readonly #deps: MemoryReserveDeps;
  #borrowers = 0;
  #isFull = false;

  constructor(deps: MemoryReserveDeps) {
    this.#deps = deps;
  }

  get refusal(): string | undefined {
    // Writes resume at a lower level than they stop, so that the state does not flap.
    const factor = this.#isFull ? 1.5 : 1;
    const name = this.#deps.ofJournals();
    const full = this.#deps.memory().find((server) => server.name === name && isFull(server, factor));
    const refusal =
      full &&
      `redis at ${full.name} is out of memory: it uses nearly all of its maxmemory of ${full.maxBytes} bytes; raise that, or shorten the retention`;
    if (this.#isFull !== (full !== undefined)) {
      this.#isFull = !this.#isFull;
      this.#deps.onChange(refusal);
    }
    return refusal;
  }

  hasRoom(primary: string | undefined): boolean {
    return !this.#deps.memory().some((server) => server.name === primary && isFull(server));
  }

  get floorBytes(): number {
    return Math.max(0, ...this.#deps.memory().map(floorOf));
  }

  /** The memory that a merge may take on any primary that can get its segment. */
  get freeBytes(): number {
    const { memory, ofJournals, largestSegmentBytes } = this.#deps;
    const candidates = memory().filter((server) => server.name === ofJournals() || !isFull(server));
    const freeBytes = Math.min(...candidates.map(({ usedBytes, maxBytes }) => maxBytes - usedBytes));
    return Math.max(freeBytes, this.#borrowers > 0 ? largestSegmentBytes() + batchBytes : 0);
  }

  async start(): Promise<void> {}

  async stop(): Promise<void> {}

  /** The write guard reads the servers' memory every second. */
  async check(): Promise<void> {}

  checkIfDue(): void {}

  async lend<T>(work: () => Promise<T>): Promise<T> {
    this.#borrowers++;
    try {
      return await work();
    } finally {
      this.#borrowers--;
    }
  }
}

function isFull(server: ServerMemory, factor = 1): boolean {
  return server.maxBytes - server.usedBytes < factor * floorOf(server);
}

function floorOf({ maxBytes }: ServerMemory): number {
  return Math.ceil(Math.min(floor.share * maxBytes, floor.bytesMax));
}
