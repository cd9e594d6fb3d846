/** Records for LevelDB, one after another, so that they cross threads by handing over a piece of memory or two. */
export interface JoinedRecords {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** Where each key and each value ends, in turn; behind the bytes in the same memory. */
  readonly ends: Uint32Array<ArrayBuffer>;
  /** Values too large to be copied in one turn, each in its own memory, by their place among keys and values. */
  readonly apart: ReadonlyMap<number, Uint8Array<ArrayBuffer>>;
}

/** A value of at least so many bytes stays in its own memory: copying more takes milliseconds. */
const apartBytesMin = 256 * 1024;

/** Joins keys and values, which are given in turn. Those that stay apart are not to be used by anybody else. */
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

/** The keys and values of joined records: views. */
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

/** The memory to hand over with joined records. */
export function memoryOf({ bytes, apart }: JoinedRecords): ArrayBuffer[] {
  return [bytes.buffer, ...[...apart.values()].map(({ buffer }) => buffer)];
}
