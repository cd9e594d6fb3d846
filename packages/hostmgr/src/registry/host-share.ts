import { SequentialMap } from "@mon/base/internal";

/** The broker that watches a host: the owner of its key on the ring. */
export type OwnerOf = (hostKey: string) => string | undefined;

/** The effect of a change of the ring. */
export interface ShareChange {
  /** Hosts that this broker watches from now on. */
  readonly gained: readonly string[];
  /** Hosts that another broker watches now, and needs a handover for. */
  readonly lost: readonly { readonly hostKey: string; readonly to: string | undefined }[];
}

/** The hosts that one broker watches. Since the ring decides, brokers agree on this without messages. */
export class HostShare {
  readonly #self: string;
  #ownerOf: OwnerOf;
  readonly #mine = new SequentialMap<true>();

  /** @param self - this broker's id on the ring */
  constructor(self: string, ownerOf: OwnerOf) {
    this.#self = self;
    this.#ownerOf = ownerOf;
  }

  /** Whether this broker watches a host. */
  isMine(hostKey: string): boolean {
    return this.#mine.has(hostKey);
  }

  /** Whether this broker would watch a host with this key. */
  owns(hostKey: string): boolean {
    return this.#ownerOf(hostKey) === this.#self;
  }

  ownerOf(hostKey: string): string | undefined {
    return this.#ownerOf(hostKey);
  }

  get size(): number {
    return this.#mine.size;
  }

  get hostKeys(): Iterable<string> {
    return this.#mine.keys();
  }

  /** Adds a host. @returns whether this broker watches it from now on */
  add(hostKey: string): boolean {
    if (this.#mine.has(hostKey) || this.#ownerOf(hostKey) !== this.#self) return false;
    this.#mine.set(hostKey, true);
    return true;
  }

  delete(hostKey: string): void {
    this.#mine.delete(hostKey);
  }

  /** Applies a change of the ring. O(hosts). */
  reshare(hostKeys: Iterable<string>, ownerOf: OwnerOf): ShareChange {
    this.#ownerOf = ownerOf;
    const gained: string[] = [];
    const lost: { hostKey: string; to: string | undefined }[] = [];
    for (const hostKey of hostKeys) {
      const to = ownerOf(hostKey);
      if (to === this.#self && !this.#mine.has(hostKey)) {
        this.#mine.set(hostKey, true);
        gained.push(hostKey);
      } else if (to !== this.#self && this.#mine.delete(hostKey)) {
        lost.push({ hostKey, to });
      }
    }
    return { gained, lost };
  }
}
