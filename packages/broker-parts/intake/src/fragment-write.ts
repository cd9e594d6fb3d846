import type { Fragment, WriteFate } from "@mon/store";
import { payloadBytesOf } from "@mon/store/internal";
import type { Deduplicator } from "./deduplicator.ts";
import type { WriteListener } from "./submission.ts";
import type { PendingWrite } from "./write-queue.ts";

/** A fragment to be written, and the listener that waits for its write result. */
export class FragmentWrite implements PendingWrite<Fragment, WriteFate> {
  readonly item: Fragment;
  readonly bytes: number;
  readonly #listener: WriteListener;
  readonly #index: number;
  readonly #deduplicator: Deduplicator;
  readonly #handle: number;

  /** @param handle - what the deduplicator returned when the fragment was added */
  constructor(
    fragment: Fragment,
    listener: WriteListener,
    index: number,
    deduplicator: Deduplicator,
    handle: number,
  ) {
    this.item = fragment;
    this.bytes = payloadBytesOf(fragment);
    this.#listener = listener;
    this.#index = index;
    this.#deduplicator = deduplicator;
    this.#handle = handle;
  }

  landed(fate: WriteFate): void {
    this.#deduplicator.settle(this.#handle, fate);
    this.#listener.settled(this.#index, fate);
  }
}
