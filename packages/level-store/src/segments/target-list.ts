import { type SeriesPart, StoredPart } from "./series-parts.ts";

/** A host whose targets are the indexes from `firstTarget` up to, but not including, `endTarget`. */
export interface TargetHost {
  readonly hostId: string;
  firstTarget: number;
  endTarget: number;
}

/** The decoded targets of a host are cached if it has at most this many. */
const cachedPerHostMax = 16;
/** The approximate memory of a target without its text: in this list, and in addition when it is decoded. */
const listedBytes = 20;
const decodedBytes = 300;

/**
 * The targets of a segment, in the order of their keys, in which those of a host follow each other. The series of alerts and of the
 * hosts' history have a target for each host that they describe, so where hosts come and go, a few ids have tens of thousands. The list
 * therefore holds only the text of their labels, and decodes a target when it is requested.
 */
export class TargetList<Host extends TargetHost> {
  readonly length: number;
  readonly memoryBytes: number;
  readonly #hosts: readonly (Host | undefined)[];
  /** What follows the host id in each key, joined, and the offset at which each begins. */
  readonly #text: string;
  readonly #starts: Uint32Array;
  readonly #decoded: (SeriesPart | undefined)[];

  /** @param hosts - the hosts that have samples, by id; their ranges of targets must be empty, and are set here */
  constructor(keys: readonly string[], hosts: ReadonlyMap<string, Host>) {
    this.length = keys.length;
    this.#decoded = new Array(keys.length);
    this.#starts = new Uint32Array(keys.length + 1);
    const texts: string[] = [];
    this.#hosts = keys.map((key, index) => {
      // A host id has no character that JSON escapes.
      const idEnd = key.indexOf('"', 2);
      texts.push(key.slice(idEnd));
      this.#starts[index + 1] = this.#starts[index]! + key.length - idEnd;
      const host = hosts.get(key.slice(2, idEnd));
      if (host?.endTarget === 0) host.firstTarget = index;
      if (host !== undefined) host.endTarget = index + 1;
      return host;
    });
    this.#text = texts.join("");
    const cached = this.#hosts.reduce(
      (count, host) => count + Number(host !== undefined && isCached(host)),
      0,
    );
    this.memoryBytes = this.#text.length + listedBytes * keys.length + decodedBytes * cached;
  }

  /** Returns undefined if the target's host has no samples in the segment. */
  hostOf(index: number): Host | undefined {
    return this.#hosts[index];
  }

  /** @throws {RangeError} if the target's host has no samples in the segment */
  at(index: number): SeriesPart {
    const known = this.#decoded[index];
    if (known !== undefined) return known;
    const host = this.#hosts[index];
    if (host === undefined) throw new RangeError(`the target ${index} has no host`);
    const key = `["${host.hostId}${this.#text.slice(this.#starts[index], this.#starts[index + 1])}`;
    const target = new StoredPart(key, host.hostId);
    if (isCached(host)) this.#decoded[index] = target;
    return target;
  }
}

/** Lists the indexes of a host's targets. */
export function targetsOf({ firstTarget, endTarget }: TargetHost): number[] {
  const indexes: number[] = [];
  for (let index = firstTarget; index < endTarget; index++) indexes.push(index);
  return indexes;
}

function isCached({ firstTarget, endTarget }: TargetHost): boolean {
  return endTarget - firstTarget <= cachedPerHostMax;
}
