import { blockStart, type Fragment, type WriteFate } from "@mon/store";
import type { Appender, MetadataAppender } from "@mon/store/internal";
import { copyColumns, payloadBytesOf, writeFragments } from "@mon/store/internal";
import { PartitionSet } from "./partition-set.ts";

/** Where a repeater writes. */
export type RepeaterTarget = Appender & MetadataAppender;

/** Bounds of a repeater. */
export interface WriteRepeaterOptions {
  /** Maximum bytes queued for the target. Partitions whose writes do not fit are noted, and copied later. */
  readonly bytesMax: number;
  /** Maximum partitions that are noted for a later copy. Beyond it, everything is verified again. */
  readonly notedMax: number;
  /** Maximum fragments in one write to the target. */
  readonly batchMax: number;
}

/** A queued write for the target. */
type Item =
  | { readonly kind: "fragment"; readonly fragment: Fragment }
  | {
      readonly kind: "metadata";
      readonly hostId: string;
      readonly metadata: Readonly<Record<string, string>>;
    };

/**
 * Repeats the source's writes on the target, in order and in the background, so that no caller waits for the target. If a write
 * fails or does not fit into the queue, its partition is added to `noted`, and the migration later copies it from the source.
 */
export class WriteRepeater {
  readonly #target: RepeaterTarget;
  readonly #options: WriteRepeaterOptions;
  #items: Item[] = [];
  #bytes = 0;
  #isPumping = false;
  #isStopped = false;
  /** The total numbers of items that were queued, and that have been written or noted. */
  #offered = 0;
  #settled = 0;
  #waiting: { readonly until: number; readonly resolve: () => void }[] = [];
  /** Partitions of which the target may lack data. */
  readonly noted: PartitionSet;
  /** Whether the target may lack the metadata of some host. */
  #isMetadataNoted = false;

  constructor(target: RepeaterTarget, options: WriteRepeaterOptions) {
    this.#target = target;
    this.#options = options;
    this.noted = new PartitionSet(options.notedMax);
  }

  /** Bytes that wait for the target. */
  get backlogBytes(): number {
    return this.#bytes;
  }

  /** Whether the target has everything that was offered, and no write is in flight. */
  get isWhole(): boolean {
    const { noted } = this;
    const isSettled = this.#settled === this.#offered;
    return isSettled && noted.size === 0 && !noted.isOverflown && !this.#isMetadataNoted;
  }

  /**
   * Queues fragments that the source has stored. Their bytes are copied.
   *
   * @param fates - the source's results; empty if its write threw
   */
  offer(fragments: readonly Fragment[], fates: readonly WriteFate[]): void {
    for (const [i, fragment] of fragments.entries()) {
      const fate = fates[i];
      if (fate?.status === "rejected") continue;
      // A fragment that may be stored, or is stored in part, is noted, because the writer might never retry it.
      const isWhole =
        fate?.status === "stored" && fate.refusedSamples === undefined && fate.conflicts === undefined;
      const size = payloadBytesOf(fragment);
      if (!isWhole || this.#bytes + size > this.#options.bytesMax) this.note(fragment);
      else {
        this.#bytes += size;
        const { hostId, timestampMs, idHigh, idLow, bytes, columns } = fragment;
        const copy = { hostId, timestampMs, idHigh, idLow, bytes: new Uint8Array(bytes) };
        this.#push({
          kind: "fragment",
          fragment: columns ? { ...copy, columns: copyColumns(columns) } : copy,
        });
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

  /** Returns whether metadata must be copied again, and clears that flag. */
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

  /** Drops the queue and stops writing. */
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
      fates = await writeFragments(this.#target, fragments);
    } catch {
      // The fragments are noted below, and are copied when the target is available again.
      fates = [];
    }
    for (const [i, fragment] of fragments.entries()) {
      this.#bytes -= payloadBytesOf(fragment);
      const fate = fates[i];
      if (fate?.status !== "stored" || fate.refusedSamples !== undefined) this.note(fragment);
    }
    if (this.#isStopped) this.#bytes = 0;
  }

  async #describe(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    try {
      await this.#target.setMetadata(hostId, metadata);
    } catch {
      // The metadata is copied again before the switch.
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
