import { decodeSamples, type Fragment, fragmentFromSamples, type WriteFate } from "@mon/store";

/** The fragments that a store has written, without the samples that it refused. */
export function storedOf(fragments: readonly Fragment[], fates: readonly WriteFate[]): readonly Fragment[] {
  const isWhole = (fate: WriteFate): boolean => fate.status === "stored" && fate.refusedSamples === undefined;
  if (fates.every(isWhole)) return fragments;
  return fragments.flatMap((fragment, i) => {
    const fate = fates[i]!;
    if (isWhole(fate)) return [fragment];
    return fate.status === "stored" ? [without(fragment, new Set(fate.refusedSamples))] : [];
  });
}

/**
 * Returns a fragment without some of its samples.
 *
 * @param refused - the indexes of the samples to leave out
 */
function without({ hostId, timestampMs, bytes }: Fragment, refused: ReadonlySet<number>): Fragment {
  const kept = decodeSamples(bytes).filter((_, place) => !refused.has(place));
  return fragmentFromSamples(hostId, timestampMs, kept);
}
