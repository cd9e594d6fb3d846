import type { KeyValue } from "@mon/proto/internal";
import type { Sample } from "@mon/store";
import { mixFirst } from "@mon/store/internal";

/** Hashes a string. The result is never stored, but the members of a cluster compare it. */
export function hashOfText(text: string, seed = 0, mix: typeof mixFirst = mixFirst): number {
  let hash = mix(seed, text.length);
  for (let i = 0; i < text.length; i++) hash = mix(hash, text.charCodeAt(i));
  return hash;
}

/** Hashes the keys and types of attributes, in any order. Labels keep neither the type nor the spelling. */
export function hashOfKeys(attributes: readonly KeyValue[]): number {
  let hash = 0;
  for (const { key, value } of attributes)
    hash = (hash + hashOfText(value?.value.case ?? "", hashOfText(key))) | 0;
  return hash;
}

/** A label with an empty value is the same as none. */
export function hashOfSeries(
  { name, labels }: Pick<Sample, "name" | "labels">,
  mix: typeof mixFirst,
): number {
  let hash = hashOfText(name, 0, mix);
  for (const label of labels)
    if (label.value !== "") hash = hashOfText(label.value, hashOfText(label.name, hash, mix), mix);
  return hash;
}

/** Joins two hashes of 32 bits into an integer of 53 bits. */
export function wideHash(first: number, second: number): number {
  return (first >>> 0) * 2 ** 21 + (second >>> 11);
}
