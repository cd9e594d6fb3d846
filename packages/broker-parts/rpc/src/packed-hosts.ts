/**
 * Encodes and decodes `ReplicaPackedHosts`, a compact form of hosts' series. A Protobuf message for each label would cost more
 * than reading the series from the store.
 */
import type { ReplicaPackedHosts } from "@mon/proto/internal";
import type { Label, Series, SeriesRun } from "@mon/store";
import { ByteReader, ByteWriter } from "@mon/store/internal";

export type PackedHosts = Pick<ReplicaPackedHosts, "texts" | "index" | "numbers">;

/** The runs of one host in a message. */
export interface PackedHost {
  readonly hostId: string;
  readonly runs: SeriesRun[];
}

/** A message is full at this size. From 256 KiB on, each copy of it would need its own memory mapping. */
const messageBytes = 196_608;
/** The cost of encoding a series, expressed in bytes of samples. */
const seriesBytes = 128;
/** The approximate memory of the objects of a run without its labels, and of each view of its numbers. */
const unpackedBytes = { series: 150, array: 100 } as const;
/** A longer series is sent in several runs. */
const runSamplesMax = 65_536;
/** The empty array that stands for the samples of a series that is only listed. */
const noNumbers = new Float64Array(0);

/** The arrays that precede the values of a run: none, its timestamps, or those and either its skipped counts or its flags. */
const forms = { shared: 0, plain: 1, reduced: 2, flagged: 3 } as const;

/** Collects series for messages. */
export class HostPacker {
  readonly #texts = new Map<string, number>();
  readonly #index = new ByteWriter();
  #numbers: Float64Array[] = [];
  #timestampsMs: Float64Array | undefined;
  #skipped: Float64Array | undefined;
  #bytes = 0;
  readonly #withFlags: boolean;

  /** @param withFlags - whether the receiver has asked for flags */
  constructor(withFlags = false) {
    this.#withFlags = withFlags;
  }

  /** Adds the runs of a host. @returns the messages that have become full; the host may continue in the next one */
  *addRuns(hostId: string, runs: readonly SeriesRun[]): Generator<PackedHosts> {
    for (const { series, timestampsMs, values, skipped, flags } of runs) {
      if (values.length <= runSamplesMax) this.#add(hostId, series, timestampsMs, values, skipped, flags);
      else {
        for (let from = 0; from < values.length; from += runSamplesMax) {
          if (this.#bytes >= messageBytes) yield this.take();
          const to = from + runSamplesMax;
          this.#add(
            hostId,
            series,
            timestampsMs.subarray(from, to),
            values.subarray(from, to),
            skipped?.subarray(from, to),
            flags?.subarray(from, to),
          );
        }
      }
      if (this.#bytes >= messageBytes) yield this.take();
    }
  }

  /** Like {@link addRuns}, for series without samples. */
  *addSeries(hostId: string, list: readonly Series[]): Generator<PackedHosts> {
    for (const series of list) {
      this.#add(hostId, series, noNumbers, noNumbers);
      if (this.#bytes >= messageBytes) yield this.take();
    }
  }

  /** Returns a message of what was added since the last one. */
  take(): PackedHosts {
    const count = this.#numbers.reduce((sum, { length }) => sum + length, 0);
    const numbers = new Float64Array(Buffer.allocUnsafeSlow(8 * count).buffer);
    let at = 0;
    for (const part of this.#numbers) {
      numbers.set(part, at);
      at += part.length;
    }
    const packed = {
      texts: JSON.stringify([...this.#texts.keys()]),
      index: this.#index.slice(),
      numbers: new Uint8Array(numbers.buffer),
    };
    this.#texts.clear();
    this.#index.clear();
    this.#numbers = [];
    this.#timestampsMs = undefined;
    this.#bytes = 0;
    return packed;
  }

  #add(
    hostId: string,
    { name, kind, labels }: Series,
    timestampsMs: Float64Array,
    values: Float64Array,
    skipped?: Float64Array,
    flags?: Uint32Array,
  ): void {
    const index = this.#index;
    this.#addText(hostId);
    this.#addText(name);
    index.varint(kind);
    index.varint(labels.length);
    for (const label of labels) {
      this.#addText(label.name);
      this.#addText(label.value);
    }
    const isShared = timestampsMs === this.#timestampsMs && skipped === this.#skipped;
    const hasFlags = this.#withFlags && flags?.some((bits) => bits !== 0);
    const form = hasFlags ? forms.flagged : isShared ? forms.shared : skipped ? forms.reduced : forms.plain;
    index.varint(4 * values.length + form);
    if (form !== forms.shared) this.#numbers.push(timestampsMs);
    if (form === forms.reduced) this.#numbers.push(skipped!);
    if (form === forms.flagged) this.#numbers.push(new Float64Array(flags!));
    this.#numbers.push(values);
    this.#timestampsMs = timestampsMs;
    this.#skipped = skipped;
    this.#bytes += seriesBytes + 2 * labels.length + (1 + form) * values.byteLength;
  }

  #addText(text: string): void {
    let number = this.#texts.get(text);
    if (number === undefined) {
      number = this.#texts.size;
      this.#texts.set(text, number);
      this.#bytes += text.length;
    }
    this.#index.varint(number);
  }
}

/**
 * Appends the hosts of a message to a list. The last host of the list may be continued.
 *
 * @param allocate - provides the memory for the samples
 * @returns the approximate memory of what was appended
 * @throws {Error} when the message is malformed
 */
export function unpackHosts(
  packed: PackedHosts,
  hosts: PackedHost[],
  allocate: (length: number) => Float64Array = (length) => new Float64Array(length),
): number {
  const texts: unknown = JSON.parse(packed.texts);
  if (!Array.isArray(texts)) throw new RangeError("texts: expected a JSON array");
  const index = new ByteReader(packed.index);
  const nextText = (): string => {
    const number = index.varint();
    const text: unknown = texts[number];
    if (typeof text !== "string") throw new RangeError(`the index refers to the unknown text ${number}`);
    return text;
  };
  // The copy is aligned for doubles, which the bytes of a message are not.
  const numbers = allocate(Math.floor(packed.numbers.length / 8));
  new Uint8Array(numbers.buffer, numbers.byteOffset, numbers.byteLength).set(packed.numbers);
  let at = 0;
  const nextNumbers = (count: number): Float64Array => {
    if (count === 0) return noNumbers;
    at += count;
    if (at > numbers.length)
      throw new RangeError(`the index needs ${at} numbers, but there are ${numbers.length}`);
    return numbers.subarray(at - count, at);
  };
  let timestampsMs: Float64Array = noNumbers;
  let skipped: Float64Array | undefined;
  let labels: readonly Label[] = [];
  let bytes = 2 * packed.texts.length + numbers.byteLength;
  while (index.remaining > 0) {
    const hostId = nextText();
    const name = nextText();
    // Kinds are numbered as on the wire; one of a newer version is kept as it is.
    const kind = index.varint() as Series["kind"];
    const before = labels;
    const own = new Array<Label>(index.count(2));
    for (let i = 0; i < own.length; i++) {
      const labelName = nextText();
      const value = nextText();
      // Neighbours have most labels in common.
      const isRepeat = i < before.length && before[i]!.value === value && before[i]!.name === labelName;
      own[i] = isRepeat ? before[i]! : { name: labelName, value };
      bytes += isRepeat ? 8 : 48;
    }
    labels = own;
    const head = index.varint();
    const count = Math.floor(head / 4);
    const form = head % 4;
    if (form !== forms.shared) {
      timestampsMs = nextNumbers(count);
      skipped = form === forms.reduced ? nextNumbers(count) : undefined;
    }
    if (timestampsMs.length !== count)
      throw new RangeError(`${name} has ${timestampsMs.length} timestamps, but ${count} values`);
    if (hosts.at(-1)?.hostId !== hostId) hosts.push({ hostId, runs: [] });
    const series = { name, labels, kind };
    const flags = form === forms.flagged ? new Uint32Array(nextNumbers(count)) : undefined;
    const values = nextNumbers(count);
    bytes += unpackedBytes.series + (count === 0 ? 0 : (1 + form) * unpackedBytes.array);
    const { runs } = hosts.at(-1)!;
    if (flags !== undefined) runs.push({ series, timestampsMs, values, flags });
    else if (skipped !== undefined) runs.push({ series, timestampsMs, values, skipped });
    else runs.push({ series, timestampsMs, values });
  }
  return bytes;
}
