import type { HostRuns, SampleSelector } from "@mon/store";
import { Expiry, type Querier } from "@mon/store/internal";
import { blobsAt } from "../blobs/blobs-at.ts";
import { failureOf } from "../failure.ts";
import type { ShardedSelector } from "../query/part-filter.ts";
import { listSeries, type SelectDeps, selectTogether } from "../query/select.ts";
import { createCaches, type SegmentCaches, SegmentFile } from "../segments/segment-file.ts";
import { Segment } from "../segments/segment-list.ts";
import { Tombstone } from "../segments/tombstone.ts";
import { headPartOf } from "./head-copy.ts";
import type { SegmentState, SnapshotData } from "./take-snapshot.ts";

/** Reads a snapshot. A selector must have the range of the snapshot, and may select only series that it includes. */
export interface OpenedSnapshot extends Querier {
  /** The damage that reads have found, for `StoreSnapshot.release`. */
  readonly damage: readonly string[];
}

const sweepMs = 60_000;
/** A file that no snapshot has listed for this long is forgotten. It may have been deleted. */
const unlistedMsMax = 600_000;

/** Reads the snapshots of a store in a worker thread, with the same code as the store itself. It has its own caches. */
export class SnapshotReader {
  /** By the id of the list and the name of the file. */
  readonly #files = new Map<string, { readonly file: SegmentFile; listedMs: number }>();
  #caches: SegmentCaches | undefined;
  /** The expiry of the last snapshot that had one. Its rules are compiled only when it changes. */
  #expiry: Expiry | undefined;
  #sweep: NodeJS.Timeout | undefined;

  /**
   * @param data - the `data` of a snapshot of an `EngineStore`
   * @param instanceShard - hides the series of all other instances
   */
  open(data: unknown, instanceShard?: ShardedSelector["instanceShard"]): OpenedSnapshot {
    // The contract of stores leaves the type to each store.
    const { list, segments: states, head, losses, expiry } = data as SnapshotData;
    if (expiry !== undefined && expiry.id !== this.#expiry?.id) this.#expiry = Expiry.from(expiry);
    const damage: string[] = [];
    // The store holds the pins.
    const pinned = {
      segments: states.map((state) => this.#segmentOf(list, state, expiry && this.#expiry)),
      parts: [headPartOf(head)],
      [Symbol.dispose]() {},
    };
    const deps: SelectDeps = {
      segments: { pin: () => pinned },
      head: { pin: () => pinned },
      losses,
      noteUnreadable: (reason) => damage.push(reason),
    };
    async function* reading<T>(results: AsyncIterable<T>): AsyncGenerator<T> {
      try {
        yield* results;
      } catch (error) {
        throw failureOf(error, "folder" in list.blobs ? list.blobs.folder : "segments");
      }
    }
    async function* selecting(selector: SampleSelector): AsyncGenerator<HostRuns> {
      for await (const hosts of reading(selectTogether(deps, selector)))
        for (let i = 0; i < hosts.length; i++) yield hosts[i]!;
    }
    const scope: ShardedSelector = { instanceShard };
    return {
      series: (selector) => reading(listSeries(deps, { ...selector, ...scope, range: selector.range! })),
      select: (selector) => selecting({ ...selector, ...scope }),
      damage,
    };
  }

  #segmentOf(
    { id, blobs, cacheBytes }: SnapshotData["list"],
    { info, deletions, ...state }: SegmentState,
    expiry: Expiry | undefined,
  ): Segment {
    this.#caches ??= createCaches(cacheBytes / 2, cacheBytes);
    this.#sweep ??= setInterval(() => this.#evictIdle(), sweepMs).unref();
    const key = `${id}/${info.name}`;
    const file = this.#files.get(key)?.file ?? new SegmentFile(blobsAt(blobs), info, this.#caches);
    this.#files.set(key, { file, listedMs: performance.now() });
    return Object.assign(new Segment(file, () => expiry), state, {
      tombstones: deletions.map((deletion) => new Tombstone(deletion)),
    });
  }

  #evictIdle(): void {
    const nowMs = performance.now();
    for (const [key, { file, listedMs }] of this.#files) {
      file.evictIfIdle(nowMs);
      if (nowMs - listedMs > unlistedMsMax) this.#files.delete(key);
    }
  }
}
