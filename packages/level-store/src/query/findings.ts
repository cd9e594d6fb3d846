import type { HostInHead } from "../head/head-index.ts";
import type { SeriesNumbers } from "../head/head-selector.ts";
import { PartNumbers } from "../segments/series-parts.ts";
import { ShapeNumbers } from "../segments/shape-numbers.ts";
import { type ExtentChain, FoundExtents } from "./found-extents.ts";

export interface FoundHost extends ExtentChain {
  readonly hostId: string;
  readonly heads: HostInHead[];
}

/** What a search has found so far, in the segments and in the head. */
export class Findings implements SeriesNumbers {
  /** What could not be read. */
  readonly missing: Set<string> = new Set();
  readonly shapes: ShapeNumbers = new ShapeNumbers();
  readonly targets: PartNumbers = new PartNumbers();
  readonly extents: FoundExtents;
  readonly hosts: Map<string, FoundHost> = new Map();
  /** Maps the number of each target that has matching series to its host. */
  readonly foundTargets: Map<number, FoundHost> = new Map();
  readonly #hold: ((bytes: number) => void) | undefined;
  #heldBytes = 0;

  /** @param hold - called with the memory that the findings take */
  constructor(hold: ((bytes: number) => void) | undefined) {
    this.#hold = hold;
    this.extents = new FoundExtents(hold);
  }

  /** Charges the shapes that were numbered since the last call, and some further memory. */
  hold(bytes = 0): void {
    const heldBytes = this.shapes.memoryBytes;
    this.#hold?.(bytes + heldBytes - this.#heldBytes);
    this.#heldBytes = heldBytes;
  }

  /** Records that a target has matching series, and returns its host. */
  hostOfTarget(number: number): FoundHost {
    let host = this.foundTargets.get(number);
    if (host === undefined) {
      host = this.hostOf(this.targets.parts[number]!.name);
      this.foundTargets.set(number, host);
    }
    return host;
  }

  hostOf(hostId: string): FoundHost {
    let host = this.hosts.get(hostId);
    if (host === undefined) {
      host = emptyHost(hostId);
      this.hosts.set(hostId, host);
    }
    return host;
  }
}

export function emptyHost(hostId: string): FoundHost {
  return { hostId, extentCount: 0, lastExtent: 0, heads: [] };
}
