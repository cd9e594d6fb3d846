import { blockStart, type Fragment, type MetricStore, type WriteFate } from "@mon/store";
import { PartitionSet } from "./partition-set.ts";

/** Where a mirror writes. */
export type MirrorTarget = Pick<MetricStore, "write" | "setMetadata">;

/** Bounds of a mirror. */
export interface MirrorOptions {
  /** Bytes that wait for the target, at most; what does not fit is noted and copied later. */
  readonly bytesMax: number;
  /** Partitions noted for a later copy, at most; beyond it everything is verified again. */
  readonly notedMax: number;
  /** Fragments of a write. */
  readonly batchMax: number;
}

/** Something for the target, in its turn. */
type Item =
  | { readonly kind: "fragment"; readonly fragment: Fragment }
  | {
      readonly kind: "metadata";
      readonly hostId: string;
      readonly metadata: Readonly<Record<string, string>>;
    };

/**
 * Writes what a store has taken into a second one, in the background: no caller waits for it, and nothing that goes wrong with
 * it is lost, for the partition is noted then and copied from the first. What was offered is written in its order.
 */
export class Mirror {
  readonly #target: MirrorTarget;
  readonly #options: MirrorOptions;
  #items: Item[] = [];
  #bytes = 0;
  #isPumping = false;
  #isStopped = false;
  /** Items that were offered, and items that have been dealt with, since the start. */
  #offered = 0;
  #settled = 0;
  #waiting: { readonly until: number; readonly resolve: () => void }[] = [];
  /** Partitions that the target may lack something of. */
  readonly noted: PartitionSet;
  /** Hosts whose metadata the target may lack. */
  #isMetadataNoted = false;

  constructor(target: MirrorTarget, options: MirrorOptions) {
    this.#target = target;
    this.#options = options;
    this.noted = new PartitionSet(options.notedMax);
  }

  /** Bytes that wait for the target. */
  get backlogBytes(): number {
    return this.#bytes;
  }

  /** Whether the target has all that was offered, and nothing is under way. */
  get isWhole(): boolean {
    const { noted } = this;
    const isSettled = this.#settled === this.#offered;
    return isSettled && noted.size === 0 && !noted.isOverflown && !this.#isMetadataNoted;
  }

  /**
   * Takes fragments that the first store has stored. Their bytes are copied.
   *
   * @param fates - fewer than fragments when the store did not tell
   */
  offer(fragments: readonly Fragment[], fates: readonly WriteFate[]): void {
    for (const [i, fragment] of fragments.entries()) {
      const fate = fates[i];
      if (fate?.status === "rejected") continue;
      // What may be stored is noted, for the writer may leave it at that.
      const isWhole = fate?.status === "stored" && fate.refusedSamples === undefined;
      const size = fragment.bytes.length;
      if (!isWhole || this.#bytes + size > this.#options.bytesMax) this.note(fragment);
      else {
        this.#bytes += size;
        const { hostId, timestampMs, idHigh, idLow, bytes } = fragment;
        const copy = { hostId, timestampMs, idHigh, idLow, bytes: new Uint8Array(bytes) };
        this.#push({ kind: "fragment", fragment: copy });
      }
    }
    this.#pump();
  }

  offerMetadata(hostId: string, metadata: Readonly<Record<string, string>>): void {
    if (this.#items.length >= this.#options.notedMax) this.#isMetadataNoted = true;
    else this.#push({ kind: "metadata", hostId, metadata: { ...metadata } });
    this.#pump();
  }

  /** Notes that the target may lack a fragment. */
  note({ hostId, timestampMs }: Pick<Fragment, "hostId" | "timestampMs">): void {
    this.noted.add({ hostId, blockStartMs: blockStart(hostId, timestampMs) });
  }

  /** Whether metadata has to be copied again; not any more, from now on. */
  takeMetadataNote(): boolean {
    const was = this.#isMetadataNoted;
    this.#isMetadataNoted = false;
    return was;
  }

  noteMetadata(): void {
    this.#isMetadataNoted = true;
  }

  /** Resolves when what has been offered until now is written or noted. Never rejects. */
  settled(): Promise<void> {
    const until = this.#offered;
    if (this.#settled >= until || this.#isStopped) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push({ until, resolve }));
  }

  /** Forgets what waits, and writes no more. */
  stop(): void {
    this.#isStopped = true;
    this.#items = [];
    this.#bytes = 0;
    for (const { resolve } of this.#waiting.splice(0)) resolve();
  }

  #push(item: Item): void {
    this.#offered++;
    this.#items.push(item);
  }

  #pump(): void {
    if (this.#isPumping || this.#isStopped || this.#items.length === 0) return;
    this.#isPumping = true;
    void this.#run();
  }

  async #run(): Promise<void> {
    while (this.#items.length > 0 && !this.#isStopped) {
      const first = this.#items[0]!;
      if (first.kind === "metadata") {
        this.#items.shift();
        await this.#describe(first.hostId, first.metadata);
        this.#settle(1);
        continue;
      }
      const other = this.#items.findIndex(
        ({ kind }, i) => kind === "metadata" || i >= this.#options.batchMax,
      );
      const batch = this.#items.splice(0, other < 0 ? this.#items.length : other);
      await this.#write(batch.flatMap((item) => (item.kind === "fragment" ? [item.fragment] : [])));
      this.#settle(batch.length);
    }
    this.#isPumping = false;
  }

  async #write(fragments: readonly Fragment[]): Promise<void> {
    let fates: readonly WriteFate[];
    try {
      fates = await this.#target.write(fragments);
    } catch {
      // What the target did not take is noted, and copied when it takes something again.
      fates = [];
    }
    for (const [i, fragment] of fragments.entries()) {
      this.#bytes -= fragment.bytes.length;
      const fate = fates[i];
      if (fate?.status !== "stored" || fate.refusedSamples !== undefined) this.note(fragment);
    }
    if (this.#isStopped) this.#bytes = 0;
  }

  async #describe(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    try {
      await this.#target.setMetadata(hostId, metadata);
    } catch {
      // As with fragments.
      this.#isMetadataNoted = true;
    }
  }

  #settle(items: number): void {
    this.#settled += items;
    const due = this.#waiting.filter(({ until }) => until <= this.#settled);
    if (due.length === 0) return;
    this.#waiting = this.#waiting.filter(({ until }) => until > this.#settled);
    for (const { resolve } of due) resolve();
  }
}
