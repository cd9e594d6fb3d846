import type { DictionaryStore } from "@mon/store/internal";
import { DictionaryMemory, SeriesDictionary } from "@mon/store/internal";

/** Returns this broker's store if it has dictionaries, and gets the samples of a host at a timestamp. */
export type LocalStoreOf = (hostId: string, timestampMs: number) => DictionaryStore | undefined;

interface OwnDictionary {
  readonly dictionary: SeriesDictionary;
  readonly createdMs: number;
  usedMs: number;
}

const sweepEveryMs = 60_000;
const idleMsMax = 300_000;
/** While the memory is full, dictionaries are dropped at this age, because they keep the series that have ended. */
const crowdedAgeMsMax = 3_600_000;
/** What is kept for each dictionary, here and by the streams to other brokers. */
const entryBytes = 300;
const unnumbered = { number: 0, flags: 0 } as const;

/**
 * Finds the dictionary in which a host's series are looked up. It is the store's, if the host is stored here. Otherwise it is one of
 * its own. When those fill their memory, no series are added: scrapes are cyclic, so evicting dictionaries in use would leave no hits.
 */
export class HostDictionaries {
  readonly #bytesMax: number;
  readonly #localStoreOf: LocalStoreOf;
  readonly #own = new Map<string, OwnDictionary>();
  readonly #memory = new DictionaryMemory();
  #bytes = 0;
  #nowMs = 0;
  #sweptMs = 0;

  /** @param bytesMax - the approximate memory of its own dictionaries */
  constructor(bytesMax: number, localStoreOf: LocalStoreOf = () => undefined) {
    this.#bytesMax = bytesMax;
    this.#localStoreOf = localStoreOf;
  }

  /** Sets the time, and drops the dictionaries that are no longer needed. */
  advance(nowMs: number): void {
    this.#nowMs = nowMs;
    if (Math.abs(nowMs - this.#sweptMs) < sweepEveryMs) return;
    this.#sweptMs = nowMs;
    for (const [hostId, { dictionary, createdMs, usedMs }] of this.#own) {
      const isOld = this.#bytes >= this.#bytesMax && Math.abs(nowMs - createdMs) >= crowdedAgeMsMax;
      if (!isOld && Math.abs(nowMs - usedMs) < idleMsMax) {
        dictionary.compact();
        continue;
      }
      dictionary.release();
      this.#own.delete(hostId);
      this.#bytes -= bytesOf(dictionary);
    }
  }

  find(hostId: string, timestampMs: number): SeriesDictionary | undefined {
    const store = this.#localStoreOf(hostId, timestampMs);
    if (store !== undefined) return store.dictionaryOf(hostId);
    const own = this.#own.get(hostId);
    if (own !== undefined) own.usedMs = this.#nowMs;
    return own?.dictionary;
  }

  /**
   * Adds the series of canonical samples, unless the store will do that when it accepts them.
   *
   * @returns the dictionary, if it has added them
   */
  learn(hostId: string, timestampMs: number, bytes: Uint8Array): SeriesDictionary | undefined {
    if (this.#bytes >= this.#bytesMax || this.#localStoreOf(hostId, timestampMs) !== undefined)
      return undefined;
    let own = this.#own.get(hostId);
    if (own === undefined) {
      own = {
        dictionary: new SeriesDictionary(hostId, this.#memory),
        createdMs: this.#nowMs,
        usedMs: this.#nowMs,
      };
      this.#own.set(hostId, own);
    } else this.#bytes -= bytesOf(own.dictionary);
    const found = own.dictionary.find(bytes);
    if (!found.isKnown) own.dictionary.add(bytes, found, () => unnumbered);
    this.#bytes += bytesOf(own.dictionary);
    return own.dictionary;
  }
}

function bytesOf({ memoryBytes }: SeriesDictionary): number {
  return memoryBytes + entryBytes;
}
