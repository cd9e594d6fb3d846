import { blockMs } from "@mon/store";
import { HostBlocks } from "../host-blocks.ts";
import type { Window } from "./format.ts";
import type { HostList, SegmentHost } from "./host-list.ts";

/** The number of hosts in each slice but the last. */
const sliceHosts = 2_048;
/** The approximate memory of a slice without hosts, and of a host without the characters of its id. */
const baseBytes = 500;
const hostBytes = 32;

/** A host of a slice. Its `index` counts from the start of the segment. */
export type SlicedHost = Pick<SegmentHost, "hostId" | "index" | "hours" | "firstBlockMs">;

/**
 * The ids and hours of consecutive hosts of a segment. Copies and backups visit hosts in order of id, and ask each segment about each of
 * them. Where hosts come and go, the directories exceed their cache, so each question would decode one again.
 */
export class HostSlice {
  /** The index of its first host in the segment. */
  readonly first: number;
  readonly hostIds: readonly string[];
  /** The number of hosts in the whole segment. */
  readonly total: number;
  readonly memoryBytes: number;
  readonly #hours: Int32Array;
  /** The first id of the next slice. */
  readonly #nextId: string | undefined;
  readonly #windowMs: number;

  /** Copies the slice that covers an id. */
  constructor(
    { hosts, startHour }: Pick<Window, "startHour"> & { readonly hosts: HostList },
    hostId: string,
  ) {
    const index = Math.max(0, hosts.lastIndexUpTo(hostId));
    const first = index - (index % sliceHosts);
    const hostIds = [...hosts.keys(first, first + sliceHosts + 1)];
    this.#nextId = hostIds.length > sliceHosts ? hostIds.pop() : undefined;
    this.first = first;
    this.hostIds = hostIds;
    this.total = hosts.size;
    this.memoryBytes = hostIds.reduce((sum, { length }) => sum + hostBytes + length, baseBytes);
    this.#hours = Int32Array.from(hostIds, (_, offset) => hosts.hoursAt(first + offset));
    this.#windowMs = startHour * blockMs;
  }

  /** Whether the host is in this slice if the segment has it at all. */
  covers(hostId: string): boolean {
    return (
      (this.first === 0 || hostId >= this.hostIds[0]!) &&
      (this.#nextId === undefined || hostId < this.#nextId)
    );
  }

  get(hostId: string): SlicedHost | undefined {
    for (let low = 0, high = this.hostIds.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if (this.hostIds[middle]! < hostId) low = middle + 1;
      else if (this.hostIds[middle]! > hostId) high = middle;
      else {
        const firstBlockMs = new HostBlocks(hostId).startOf(this.#windowMs + blockMs - 1);
        return { hostId, index: this.first + middle, hours: this.#hours[middle]!, firstBlockMs };
      }
    }
    return undefined;
  }
}
