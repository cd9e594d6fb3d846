import { Memory } from "@mon/base/internal";
import { hostLabelNames } from "@mon/intake";
import { isSameBytes } from "@mon/store/internal";

const views = hostLabelNames.map(viewOf);
/** The rank of each host label, indexed by the length of its name, or −1. No two host labels have the same length. */
const rankByLength = Int8Array.from({ length: 16 }, (_, bytes) =>
  hostLabelNames.findIndex(({ length }) => length === bytes),
);
const nameLabel = viewOf("__name__");

/** The rank of `instance`. */
export const instanceRank: number = hostLabelNames.indexOf("instance");
/** The rank of `job`, which is the last. */
export const jobRank: number = hostLabelNames.indexOf("job");
/** The rank of labels that name no host. */
export const noRank: number = hostLabelNames.length;

/**
 * Returns the rank of a label name. A series' host is named by its label with the lowest rank.
 *
 * @param start - the offset of the label's name
 */
export function rankOf(request: DataView, start: number, length: number): number {
  const rank = length < rankByLength.length ? rankByLength[length]! : -1;
  return rank >= 0 && isSameBytes(request, start, views[rank]!, 0, length) ? rank : noRank;
}

/** The value of the label that names the host of a series, as {@link rankOf} chooses it; empty if it has none. */
export function hostLabelValueOf(labels: readonly (readonly [name: string, value: string])[]): string {
  for (const wanted of hostLabelNames) {
    const found = labels.find(([name, value]) => name === wanted && value !== "");
    if (found !== undefined) return found[1];
  }
  return "";
}

/**
 * Whether a label is `__name__`.
 *
 * @param start - the offset of the label's name
 */
export function isNameLabel(request: DataView, start: number, length: number): boolean {
  return length === nameLabel.byteLength && isSameBytes(request, start, nameLabel, 0, length);
}

function viewOf(text: string): DataView {
  return new Memory(Buffer.from(text)).view;
}
