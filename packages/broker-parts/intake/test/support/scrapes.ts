import type { Fragment } from "@mon/store";
import { Catalogue } from "@mon/store/driver";
import type { ReadBatch } from "../../src/index.ts";
import { type IntakeRules, resolveRules } from "../../src/rules.ts";

export const allRules: readonly IntakeRules[] = [
  resolveRules({}),
  resolveRules({ nan: "keep", infinite: "keep", utf8Names: true, exactRepeats: true }),
  resolveRules({ ranges: [{ metric: "a", min: 1, max: 100, action: "drop" }] }),
];

/** What a batch has of each fragment, and its rejections. */
export function contentsOf({
  fragments,
  places,
  sampleCounts,
  rejections,
}: ReadBatch): Record<"fragments" | "rejections", unknown[][]> {
  return {
    fragments: fragments.map(({ hostId, timestampMs, idHigh, idLow, bytes }, i) => {
      const sentAt = places[i] ?? [...Array(sampleCounts[i]).keys()];
      return [hostId, timestampMs, idHigh, idLow, Buffer.from(bytes).toString("hex"), sentAt];
    }),
    rejections: rejections.map(({ reason, sampleIndex }) => [reason, sampleIndex]),
  };
}

/** The values that a catalogue finds in fragments, with the slots of their series. */
export function admitted(fragments: readonly Fragment[]): number[][] {
  const catalogue = new Catalogue();
  return fragments.map((fragment) => {
    const { count, slots, words } = catalogue.admitBySeries(fragment, true).found;
    return [...slots.subarray(0, count), ...words.subarray(0, 2 * count)];
  });
}
