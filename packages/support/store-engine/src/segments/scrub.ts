import type { Span } from "./format.ts";
import type { Segment } from "./segment-list.ts";

/**
 * Verifies every checksum of a segment on the disk.
 *
 * @param pace - called with the number of bytes that were read; it may wait, or reject to end the work
 * @returns a description of the damage, or undefined when there is none
 */
export async function scrub(
  segment: Segment,
  pace: (bytes: number) => Promise<void>,
): Promise<string | undefined> {
  const { file } = segment;
  let damage: string | undefined;
  const directory = await segment.readableDirectory((reason) => {
    damage = reason;
  });
  if (directory === undefined) return damage;
  const areSound = async (spans: readonly Span[]): Promise<boolean> => {
    const { size } = await file.readSpans(spans);
    await pace(spans.reduce((sum, span) => sum + span.size, 0));
    return size === spans.length;
  };
  if (!(await areSound(directory.times.fileBlocks))) return segment.noteDamagedFileBlock();
  for (const span of directory.groups) {
    // Caching every index would evict those that queries use.
    const group = await file.readGroup(span);
    if (group === undefined || !(await areSound([...group.layout.fileBlocks, span])))
      return segment.noteDamagedFileBlock();
  }
  for (const span of directory.labels?.spans ?? []) {
    if (await areSound([span])) continue;
    segment.isIndexed = false;
    segment.trailerDamage = `segments/${segment.info.name}: the label index is damaged; queries do without it until it is rebuilt`;
    return segment.trailerDamage;
  }
  if (await areSound(file.trailers)) return undefined;
  segment.trailerDamage = `segments/${segment.info.name}: one copy of the directory is damaged`;
  return segment.trailerDamage;
}
