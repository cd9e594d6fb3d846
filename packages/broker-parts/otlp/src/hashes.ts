import type { KeyValue } from "@mon/proto/otlp";
import { mixFirst } from "@mon/store/internal";

/** Hashes a string. The result is never stored. */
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
