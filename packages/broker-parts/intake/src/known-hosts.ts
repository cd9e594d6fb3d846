import { asciiText, hostIdBytesMax, isHostId } from "./characters.ts";
import { hashOfText } from "./known-texts.ts";

/** The cache entry of a reporting host. */
export interface KnownHost {
  readonly hostId: string;
  readonly hash: number;
  /** The slot of the last layout that it sent: the first guess of {@link KnownLayouts.find}. */
  slot: number;
  /** The size of the host's last scrape that could not be read by slots, although its series were known. */
  scrapeBytes: number;
}

/**
 * A direct-mapped cache of hosts by the bytes of their ids. A miss costs little more than a hit, so a fleet that is larger than the cache
 * costs no more for each report, and takes no memory for each host.
 */
export class KnownHosts {
  readonly #capacity: number;
  /** It is allocated with the first host, because most readers never get a report. */
  #hosts: (KnownHost | undefined)[] | undefined;

  /** @param capacity - a power of two */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** The host with the id in `bytes[start, end)`; undefined when the id is invalid. O({@link hostIdBytesMax}). */
  find(bytes: Uint8Array, start: number, end: number): KnownHost | undefined {
    if (end - start > hostIdBytesMax) return undefined;
    this.#hosts ??= new Array(this.#capacity);
    const hash = hashOfText(bytes, start, end);
    const place = (hash ^ (hash >>> 16)) & (this.#capacity - 1);
    const known = this.#hosts[place];
    if (known?.hash === hash && isSame(known.hostId, bytes, start, end)) return known;
    if (!isHostId(bytes, start, end)) return undefined;
    const hostId = asciiText(bytes, start, end);
    this.#hosts[place] = { hostId, hash, slot: 0, scrapeBytes: 0 };
    return this.#hosts[place];
  }
}

function isSame(hostId: string, bytes: Uint8Array, start: number, end: number): boolean {
  const { length } = hostId;
  if (length !== end - start) return false;
  for (let i = 0; i < length; i++) if (hostId.charCodeAt(i) !== bytes[start + i]) return false;
  return true;
}
