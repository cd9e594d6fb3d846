import { blockMs } from "@mon/store";
import type { Database, KeyRange, Snapshot } from "../database/database.ts";
import { getInteger, maxInstantMs, viewOf } from "../database/key.ts";
import type { HostBlocks } from "../host-blocks.ts";
import { firstKeyOfBlock } from "./chunk-key.ts";

/** A step of a walk: the next block to read, and any damage in the range that was skipped. */
export interface WalkStep {
  /** Undefined at the end of the range. */
  readonly blockStartMs: number | undefined;
  readonly unreadable: string | undefined;
}

export interface WalkDeps {
  readonly database: Database;
  readonly snapshot: Snapshot;
  readonly blocks: HostBlocks;
  /** Ascending timestamps in the blocks that the head or the segments have. */
  readonly knownMs: Float64Array;
}

/**
 * Iterates over a host's blocks in a time range. After an empty block it seeks to the next block with data, so the cost depends
 * on the amount of data and not on the length of the range.
 */
export class BlockWalk {
  readonly startMs: number;
  readonly endMs: number;
  readonly #deps: WalkDeps;

  /** The range is clamped to timestamps that a `Date` can hold. */
  constructor(deps: WalkDeps, startMs: number, endMs: number) {
    this.#deps = deps;
    this.startMs = Math.max(Math.ceil(startMs), -maxInstantMs);
    this.endMs = Math.min(Math.floor(endMs), maxInstantMs);
  }

  /** The block that holds the start of the range; undefined when the range is empty. */
  first(): number | undefined {
    // The comparison is also false for NaN.
    return this.startMs <= this.endMs ? this.#deps.blocks.startOf(this.startMs) : undefined;
  }

  /** Returns the following block or, after an empty block, the next one that may have data. */
  async after(blockStartMs: number, wasEmpty: boolean): Promise<WalkStep> {
    const following = blockStartMs + blockMs;
    if (following > this.endMs) return { blockStartMs: undefined, unreadable: undefined };
    if (!wasEmpty) return { blockStartMs: following, unreadable: undefined };
    const range = { gte: firstKeyOfBlock(following), lt: firstKeyOfBlock(this.endMs + 1) };
    const key = await this.#deps.database.firstKey(range, this.#deps.snapshot);
    const unreadable = await this.#damageIn({ gte: range.gte, lt: key ?? range.lt });
    const next = Math.min(
      key === undefined ? Number.POSITIVE_INFINITY : this.#ownBlockAt(getInteger(viewOf(key), 1), following),
      this.#knownBlockFrom(following),
    );
    return { blockStartMs: next > this.endMs ? undefined : next, unreadable };
  }

  /** Returns the host's first block that starts at or after `foundMs`, which may be the start of another host's block. */
  #ownBlockAt(foundMs: number, following: number): number {
    const own = this.#deps.blocks.startOf(Math.min(foundMs, maxInstantMs));
    return Math.max(own < foundMs ? own + blockMs : own, following);
  }

  #knownBlockFrom(instantMs: number): number {
    const { knownMs, blocks } = this.#deps;
    const index = firstFrom(knownMs, instantMs);
    return index === knownMs.length ? Number.POSITIVE_INFINITY : blocks.startOf(knownMs[index]!);
  }

  /** Checks whether a range that looked empty is damaged, since LevelDB skips what it cannot read. */
  async #damageIn(range: KeyRange): Promise<string | undefined> {
    const { database, snapshot } = this.#deps;
    let damage: string | undefined;
    const onDamage = (reason: string): void => {
      damage = reason;
    };
    for await (const entries of database.scan(range, { snapshot, onDamage, page: "short" })) {
      if (entries.length > 0) break;
    }
    return damage;
  }
}

/** Returns the index of the first of ascending numbers that is at least `least`, by binary search. */
export function firstFrom(rising: ArrayLike<number>, least: number, length: number = rising.length): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (rising[middle]! < least) low = middle + 1;
    else high = middle;
  }
  return low;
}
