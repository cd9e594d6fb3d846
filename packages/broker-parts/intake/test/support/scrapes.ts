import type { ReadBatch } from "../../src/batch.ts";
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
