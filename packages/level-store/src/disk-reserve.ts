import { randomBytes } from "node:crypto";
import { appendFile, rm, stat, statfs, truncate } from "node:fs/promises";
import { join } from "node:path";
import type { Reserve, ReserveDeps } from "@mon/store-engine/internal";

export interface DiskReserveDeps extends ReserveDeps {
  readonly directory: string;
  /** Returns the size of the store without the reserve. */
  readonly storeBytes: () => Promise<number>;
  readonly now: () => number;
}

export const reserveFileName = "RESERVE";

const MiB = 2 ** 20;
/** The file must cover a flush of the journal and a replay of LevelDB's log, which grow with the store only up to a point. */
const fileBytes = { min: 8 * MiB, max: 256 * MiB, growthPerCheck: 16 * MiB } as const;
/** With this much free space, the file is not written. There is time for that when the disk fills. */
const ampleBytes = 4_096 * MiB;
/** Room for what is written between two checks. */
const marginBytesMax = 32 * MiB;
const checkIntervalMs = 250;

/**
 * Keeps the disk space that a store needs to open, and to delete or expire data.
 *
 * The store itself cannot fill the disk, because it refuses writes below a floor of free space. Against other programs, a file holds
 * some space. When the disk is full, half of that file is released for small writes such as a broker's Raft log. The other half is
 * released only during {@link lend}, so that a program that keeps writing does not take it too.
 */
export class DiskReserve implements Reserve {
  /** Why writes are refused; undefined while there is room. */
  refusal: string | undefined;
  /** The free space below which writes are refused. It includes room to rewrite one segment without its deleted samples. */
  floorBytes = 0;
  readonly #deps: DiskReserveDeps;
  readonly #path: string;
  #checking: Promise<void> | undefined;
  #checkedMs = Number.NEGATIVE_INFINITY;
  #borrowers = 0;
  #isOwner = false;

  constructor(deps: DiskReserveDeps) {
    this.#deps = deps;
    this.#path = join(deps.directory, reserveFileName);
  }

  /** Allows the file to be written. The directory must be locked until {@link stop} has resolved. */
  async start(): Promise<void> {
    this.#isOwner = true;
    await this.check();
  }

  async stop(): Promise<void> {
    this.#isOwner = false;
    await this.#checking;
  }

  /** Measures the free space, and adjusts the file. It never rejects, because reads and writes report a disk that has failed. */
  check(): Promise<void> {
    this.#checkedMs = this.#deps.now();
    this.#checking ??= this.#adjust()
      .catch(() => {})
      .finally(() => {
        this.#checking = undefined;
      });
    return this.#checking;
  }

  /** Starts a check in the background unless there was a recent one. */
  checkIfDue(): void {
    if (Math.abs(this.#deps.now() - this.#checkedMs) >= checkIntervalMs) void this.check();
  }

  /** Runs work that must succeed on a full disk. */
  async lend<T>(work: () => Promise<T>): Promise<T> {
    this.#borrowers++;
    try {
      // A check that is under way began without this borrower.
      await this.#checking;
      await this.check();
      return await work();
    } finally {
      this.#borrowers--;
      await this.check();
    }
  }

  async #adjust(): Promise<void> {
    const { directory, storeBytes, largestSegmentBytes, onChange } = this.#deps;
    const { blocks, bavail, bsize } = await statfs(directory);
    // Some network and FUSE file systems report no size.
    if (blocks === 0) return;
    const [diskBytes, freeBytes] = [blocks * bsize, bavail * bsize];
    const heldBytes = (await stat(this.#path).catch(() => undefined))?.size ?? 0;
    const wantedBytes = Math.min(diskBytes / 8, fileBytes.max, fileBytes.min + (await storeBytes()));
    const marginBytes = Math.min(diskBytes / 64, marginBytesMax);
    this.floorBytes = Math.ceil(marginBytes + Math.min(diskBytes / 10, largestSegmentBytes()));

    const wasFull = this.refusal !== undefined;
    const spareBytes = freeBytes + heldBytes - wantedBytes - this.floorBytes;
    // Writes resume at a higher level than they stop, so that the state does not flap.
    const isFull = spareBytes < (wasFull ? marginBytes : 0);
    const missingMiB = Math.ceil((marginBytes - spareBytes) / MiB);
    this.refusal = isFull
      ? `${directory}: the disk is full: no space left for reports until ${missingMiB} MiB more are free`
      : undefined;
    if (isFull !== wasFull) onChange(this.refusal);

    const targetBytes = Math.floor(isFull ? wantedBytes / 2 : wantedBytes);
    if (isFull && this.#borrowers > 0) await rm(this.#path, { force: true });
    else if (heldBytes > targetBytes) await truncate(this.#path, targetBytes);
    else if (this.#isOwner && spareBytes < ampleBytes) {
      const usableBytes = isFull ? (freeBytes - heldBytes) / 2 : freeBytes;
      await this.#grow(Math.floor(Math.min(targetBytes - heldBytes, usableBytes, fileBytes.growthPerCheck)));
    }
  }

  /** The content is random, because zeros take no space on a file system that compresses. */
  async #grow(bytes: number): Promise<void> {
    for (let left = bytes; left > 0; left -= MiB)
      await appendFile(this.#path, randomBytes(Math.min(left, MiB)));
  }
}
