import { hostHash } from "@mon/store/internal";
import { asciiText, hostIdBytesMax, isHostId } from "./characters.ts";
import { KnownTexts } from "./known-texts.ts";

/** The cache entry of a reporting host. */
export interface KnownHost {
  readonly hostId: string;
  readonly hash: number;
  /** Its id as bytes. */
  readonly text: Uint8Array;
  /** The slot of the last layout that it sent: the first guess of {@link KnownLayouts.find}. */
  slot: number;
  /** The size of the host's last scrape that could not be read by slots, although its series were known. */
  scrapeBytes: number;
}

/** A cache of hosts by the bytes of their ids, so that an id is checked and decoded once, and not with each report. */
export class KnownHosts {
  readonly #hosts: KnownTexts<KnownHost>;

  /** @param capacity - the maximum number of hosts; adding another clears the cache */
  constructor(capacity: number) {
    this.#hosts = new KnownTexts(capacity);
  }

  /** The host with the id in `bytes[start, end)`; undefined when the id is invalid. O({@link hostIdBytesMax}). */
  find(bytes: Uint8Array, start: number, end: number): KnownHost | undefined {
    if (end - start > hostIdBytesMax) return undefined;
    const known = this.#hosts.find(bytes, start, end);
    if (known !== undefined || !isHostId(bytes, start, end)) return known;
    const hostId = asciiText(bytes, start, end);
    return this.#hosts.add({
      hostId,
      hash: hostHash(hostId),
      // The bytes may be a `Buffer`, whose `slice` does not copy.
      text: new Uint8Array(bytes.subarray(start, end)),
      slot: 0,
      scrapeBytes: 0,
    });
  }
}
