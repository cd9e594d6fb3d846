import type { Fragment } from "@mon/store";

const epochs = new WeakMap<Fragment, number>();

/** Records that fragments were made of what another broker has forwarded, under an epoch of its ring. */
export function noteForwarded(fragments: readonly Fragment[], epoch: number): void {
  for (const fragment of fragments) epochs.set(fragment, epoch);
}

/** Returns the epoch under which the samples of a fragment were forwarded, or undefined if this broker has received them. */
export function forwardedEpochOf(fragment: Fragment): number | undefined {
  return epochs.get(fragment);
}
