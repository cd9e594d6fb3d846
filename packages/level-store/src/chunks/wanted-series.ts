import { crc32 } from "node:zlib";
import {
  type Chunk,
  type CompiledMatchers,
  compileMatchers,
  Kind,
  type Label,
  type Matcher,
  type Series,
  seriesKey,
} from "@mon/store";
import { type FoundSamples, SampleFinder } from "@mon/store/driver";

/** A wanted column of a chunk. */
interface WantedColumn {
  readonly index: number;
  readonly number: number;
  readonly kind: Kind;
}

/** The stored list of a chunk's series, and what is wanted of it. */
interface KnownList {
  readonly bytes: Uint8Array;
  readonly columns: readonly WantedColumn[];
}

/** Memory for lists of chunks, in bytes; beyond it all are forgotten. */
const listBytesMax = 16 * 1024 * 1024;
/** What a list, or one of its wanted columns, takes beside its bytes, about. */
const entryBytes = 64;

/**
 * Numbers the series that a selection means, from 0, in the order in which it meets them. Runs name their series by number, so
 * that a series crosses to another thread once, in however many chunks and fragments it is.
 */
export class WantedSeries {
  readonly #matchers: CompiledMatchers;
  readonly #finder: SampleFinder;
  readonly #numbers = new Map<string, number>();
  readonly #names: string[] = [];
  #taken = 0;
  /** By checksum: the chunks of a host mostly have one list, as have hosts that run the same program. */
  readonly #lists = new Map<number, KnownList>();
  #listBytes = 0;

  /** @throws {StoreError} STORE_MATCHER_INVALID */
  constructor(matchers: readonly Matcher[]) {
    this.#matchers = compileMatchers(matchers);
    const onName = this.#matchers.onSeries.filter(({ label }) => label === "__name__");
    this.#finder = new SampleFinder({
      wantsName: (name) => onName.every((condition) => condition.test(name)),
      numberOf: (series) => this.#numberOf(series),
    });
  }

  /** @throws {StoreError} STORE_CHUNK_INVALID, STORE_MATCHER_INVALID */
  inChunk(chunk: Chunk): readonly WantedColumn[] {
    const { seriesBytes } = chunk;
    const checksum = crc32(seriesBytes);
    const known = this.#lists.get(checksum);
    if (known !== undefined && Buffer.compare(known.bytes, seriesBytes) === 0) return known.columns;
    const columns: WantedColumn[] = [];
    chunk.visitSeries((series, index) => {
      const number = this.#numberOf(series);
      if (number >= 0) columns.push({ index, number, kind: series.kind });
    });
    if (this.#listBytes > listBytesMax) {
      this.#lists.clear();
      this.#listBytes = 0;
    }
    this.#listBytes += seriesBytes.length + entryBytes * (1 + columns.length);
    this.#lists.set(checksum, { bytes: new Uint8Array(seriesBytes), columns });
    return columns;
  }

  /** @param bytes - of a canonical fragment */
  inFragment(bytes: Uint8Array): FoundSamples {
    return this.#finder.find(bytes);
  }

  /** As {@link WantedSeries.inFragment}, for bytes that no other host has. */
  inDefinitions(bytes: Uint8Array): FoundSamples {
    return this.#finder.findOnce(bytes);
  }

  /** The series key of a number. */
  keyOf(number: number): string {
    return seriesKey(seriesFromName(this.#names[number]!, Kind.unspecified));
  }

  /** The names of the series that got a number since the last call, in order. */
  takeNew(): string[] {
    const names = this.#names.slice(this.#taken);
    this.#taken = this.#names.length;
    return names;
  }

  #numberOf(series: Series): number {
    if (!this.#matchers.matchesSeries(series)) return -1;
    const texts = [series.name];
    for (const { name, value } of series.labels) texts.push(name, value);
    const name = JSON.stringify(texts);
    let number = this.#numbers.get(name);
    if (number === undefined) {
      number = this.#names.push(name) - 1;
      this.#numbers.set(name, number);
    }
    return number;
  }
}

/** The series of a name that {@link WantedSeries} gave: one text crosses threads far faster than its objects. */
export function seriesFromName(name: string, kind: Kind): Series {
  const texts: string[] = JSON.parse(name);
  const labels: Label[] = [];
  for (let i = 1; i < texts.length; i += 2) labels.push({ name: texts[i]!, value: texts[i + 1]! });
  return { name: texts[0]!, labels, kind };
}
