/** LevelDB records concatenated in one buffer, so that they can be transferred cheaply between threads. */
export interface JoinedRecords {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** The end offsets of keys and values, alternating. They are stored after the bytes, in the same buffer. */
  readonly ends: Uint32Array<ArrayBuffer>;
  /** Values that are too large to copy, each in its own buffer, by their index among the keys and values. */
  readonly apart: ReadonlyMap<number, Uint8Array<ArrayBuffer>>;
}

/** A value of this size or more stays in its own buffer, because copying it would take milliseconds. */
const apartBytesMin = 256 * 1024;

/** Concatenates alternating keys and values. The result takes ownership of the large values, which it does not copy. */
export function joinRecords(parts: readonly Uint8Array[]): JoinedRecords {
  const apart = new Map<number, Uint8Array<ArrayBuffer>>();
  let total = 0;
  for (const [index, part] of parts.entries()) {
    if (staysApart(part)) apart.set(index, part);
    else total += part.length;
  }
  const endsStart = Math.ceil(total / 4) * 4;
  const memory = new ArrayBuffer(endsStart + 4 * parts.length);
  const bytes = new Uint8Array(memory, 0, total);
  const ends = new Uint32Array(memory, endsStart, parts.length);
  let position = 0;
  for (const [index, part] of parts.entries()) {
    if (!apart.has(index)) {
      bytes.set(part, position);
      position += part.length;
    }
    ends[index] = position;
  }
  return { bytes, ends, apart };
}

function staysApart(part: Uint8Array): part is Uint8Array<ArrayBuffer> {
  const { byteLength, buffer } = part;
  return (
    byteLength >= apartBytesMin && byteLength === buffer.byteLength && !(buffer instanceof SharedArrayBuffer)
  );
}

/** Yields views of the keys and values. */
export function* recordsOf({
  bytes,
  ends,
  apart,
}: JoinedRecords): Generator<[key: Uint8Array, value: Uint8Array]> {
  let begin = 0;
  for (let i = 0; i < ends.length; i += 2) {
    const key = apart.get(i) ?? bytes.subarray(begin, ends[i]);
    yield [key, apart.get(i + 1) ?? bytes.subarray(ends[i], ends[i + 1])];
    begin = ends[i + 1]!;
  }
}

/** Returns the buffers to transfer with joined records. */
export function memoryOf({ bytes, apart }: JoinedRecords): ArrayBuffer[] {
  return [bytes.buffer, ...[...apart.values()].map(({ buffer }) => buffer)];
}
