import type { ExtentLayout } from "./extent-layout.ts";
import type { Span } from "./format.ts";
import type { SegmentHost } from "./host-list.ts";
import type { Directory, Group, TargetDirectory } from "./segment-index.ts";
import type { SeriesPart } from "./series-parts.ts";

/** Metrics with more targets or groups than this have no excerpt. */
export const excerptMax = { targets: 64, groups: 2 } as const;
/** The approximate memory of an excerpt without targets, and of each target with its host. */
const baseBytes = 1_000;
const targetBytes = 400;

interface ExcerptTarget {
  readonly host: SegmentHost;
  readonly part: SeriesPart;
}

/**
 * The part of a directory that a search for some metrics needs, if few targets have them. Rules read such metrics, like a broker's
 * own, over long ranges at every evaluation. Without excerpts, they would keep the directories of the whole range in memory, or
 * decode them again each time. Where hosts come and go, those are large.
 */
export class DirectoryExcerpt implements TargetDirectory {
  /** Where the groups that have the metrics are indexed. */
  readonly groups: readonly Span[];
  /** The targets that have the metrics, ascending. */
  readonly targetIndexes: readonly number[];
  readonly targets: TargetDirectory["targets"];
  readonly hosts: TargetDirectory["hosts"];
  readonly times: ExtentLayout;
  readonly memoryBytes: number;

  /** It copies what it needs, so that the directory can be garbage collected. */
  constructor(directory: Directory, groups: readonly Span[], targetIndexes: readonly number[]) {
    const hosts = new Map<number, SegmentHost>();
    const targets = new Map<number, ExcerptTarget>();
    let bytes = baseBytes;
    for (const index of targetIndexes) {
      const original = directory.hosts.ofTarget(index);
      if (original === undefined) continue;
      const host = hosts.get(original.index) ?? { ...original, index: hosts.size };
      hosts.set(original.index, host);
      const part = directory.targets.at(index);
      targets.set(index, { host, part });
      bytes += targetBytes + part.key.length;
    }
    this.groups = groups.map(({ at, size }) => ({ at, size }));
    this.targetIndexes = targetIndexes;
    this.targets = sparseList(directory.targets.length, targets);
    this.hosts = sparseHosts(targets);
    this.times = directory.times.pick([...hosts.keys()]);
    this.memoryBytes = bytes;
  }
}

function sparseList(length: number, targets: ReadonlyMap<number, ExcerptTarget>): TargetDirectory["targets"] {
  const at = (index: number): SeriesPart => targets.get(index)!.part;
  return { length, at, numberIn: (table, index) => table.numberOf(at(index).name, at(index).labels) };
}

function sparseHosts(targets: ReadonlyMap<number, ExcerptTarget>): TargetDirectory["hosts"] {
  return { ofTarget: (index) => targets.get(index)?.host };
}

/** Lists the targets that have some metrics, ascending. Returns undefined if they are too many, or a group is damaged. */
export function fewTargetsOf(
  names: ReadonlySet<string>,
  groups: readonly (Group | undefined)[],
): number[] | undefined {
  const targets = new Set<number>();
  for (const group of groups) {
    if (group === undefined) return undefined;
    for (let shape = 0; shape < group.shapeCount; shape++) {
      if (!names.has(group.shapes.nameAt(shape))) continue;
      for (let extent = group.firstExtents[shape]!; extent < group.firstExtents[shape + 1]!; extent++)
        if (targets.add(group.targets[extent]!).size > excerptMax.targets) return undefined;
    }
  }
  return [...targets].sort((a, b) => a - b);
}
