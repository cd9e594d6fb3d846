import { HeaderBlock } from "./header-block.ts";

const prefaceBytes = 24;
/** A frame begins with its length (3 bytes), type, flags and stream (4 bytes). */
const headBytes = 9;
const frameType = { headers: 1, continuation: 9 } as const;
const flag = { endStream: 0x01, endHeaders: 0x04, padded: 0x08, priority: 0x20 } as const;
const priorityBytes = 5;
/** HTTP/2's default, which servers with this filter keep. */
const payloadBytesMax = 16_384;
/** The frames of one header block: 16 MiB. */
const blockFramesMax = 1_024;
const nothing = Buffer.alloc(0);

/** A header block whose last frame has not come yet. */
interface OpenBlock {
  readonly block: HeaderBlock;
  readonly streamId: number;
  readonly endStream: number;
  frames: number;
}

/**
 * Passes on what a client of HTTP/2 sends, but shortens header blocks that are too large. Of all frames it reads only the heads, unless
 * they belong to a block of several.
 *
 * @see RFC 9113, §4 and §6
 */
export class HeaderFilter {
  /** Bytes that pass before the next frame begins. */
  #passing = prefaceBytes;
  /** The beginning of a frame that cannot be judged or read yet. */
  #held: Buffer = nothing;
  #open: OpenBlock | undefined;

  /**
   * @returns what can be passed on now; mostly a view of `chunk`, of which nothing else is kept
   * @throws {RangeError} for a block that is malformed or beyond all limits: the connection cannot go on
   */
  push(chunk: Buffer): Buffer {
    const input = this.#held.length === 0 ? chunk : Buffer.concat([this.#held, chunk]);
    const output: Buffer[] = [];
    let unchanged = 0;
    let at = this.#passing;
    while (at + headBytes <= input.length) {
      const length = input.readUIntBE(at, 3);
      const end = at + headBytes + length;
      const beginsBlock = input[at + 3] === frameType.headers && (input[at + 4]! & flag.endHeaders) === 0;
      if (beginsBlock || this.#open !== undefined) {
        if (length > payloadBytesMax) throw new RangeError("a frame of a header block is too long");
        if (end > input.length) break;
        output.push(input.subarray(unchanged, at), ...this.#read(input.subarray(at, end)));
        unchanged = end;
      }
      at = end;
    }
    this.#passing = Math.max(0, at - input.length);
    this.#held = at < input.length ? Buffer.from(input.subarray(at)) : nothing;
    const rest = input.subarray(unchanged, at);
    return output.length === 0 ? rest : Buffer.concat([...output, rest]);
  }

  /** Reads a frame of a header block. @returns the frames of the block, after its last */
  #read(frame: Buffer): Buffer[] {
    const flags = frame[4]!;
    const streamId = frame.readUInt32BE(5) & 0x7fff_ffff;
    const isFirst = this.#open === undefined;
    this.#open ??= { block: new HeaderBlock(), streamId, endStream: flags & flag.endStream, frames: 0 };
    const open = this.#open;
    if (!isFirst && (frame[3] !== frameType.continuation || streamId !== open.streamId))
      throw new RangeError("another frame interrupts a header block");
    if (++open.frames > blockFramesMax) throw new RangeError("a header block does not end");
    open.block.add(isFirst ? fieldsOf(frame) : frame.subarray(headBytes));
    if ((flags & flag.endHeaders) === 0) return [];
    this.#open = undefined;
    return framesOf(open);
  }
}

/** The part of a block in its first frame, without padding and priority. */
function fieldsOf(frame: Buffer): Buffer {
  const isPadded = (frame[4]! & flag.padded) !== 0;
  const start = headBytes + (isPadded ? 1 : 0) + (frame[4]! & flag.priority ? priorityBytes : 0);
  const end = frame.length - (isPadded ? (frame[headBytes] ?? 0) : 0);
  if (end < start) throw new RangeError("a frame of a header block is too short");
  return frame.subarray(start, end);
}

function framesOf({ block, streamId, endStream }: OpenBlock): Buffer[] {
  const fields = block.end();
  const frames: Buffer[] = [];
  for (let at = 0; at === 0 || at < fields.length; at += payloadBytesMax) {
    const payload = fields.subarray(at, at + payloadBytesMax);
    const head = Buffer.alloc(headBytes);
    head.writeUIntBE(payload.length, 0, 3);
    head[3] = at === 0 ? frameType.headers : frameType.continuation;
    head[4] = (at === 0 ? endStream : 0) | (at + payload.length === fields.length ? flag.endHeaders : 0);
    head.writeUInt32BE(streamId, 5);
    frames.push(head, payload);
  }
  return frames;
}
