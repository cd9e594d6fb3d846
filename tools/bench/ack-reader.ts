import { FrameReader } from "@mon/proto/frames";

/** Field tags of `mon.v1.ReportResponse` and of its `Outcome`. */
const sequenceTag = 0x08;
const outcomeTag = 0x12;
const reportsStoredTag = 0x08;
const samplesStoredTag = 0x10;
const durabilityTag = 0x18;
const copiesTag = 0x20;

/**
 * Decodes the acknowledgements on a gRPC stream, regardless of chunk boundaries. The fields hold the one that {@link read}
 * decoded last.
 */
export class AckReader {
  /** The batch's sequence number, or 0 for an empty response. */
  sequence = 0;
  reportsStored = 0;
  samplesStored = 0;
  /** A `mon.v1.Durability` value. */
  durability = 0;
  /** Whether something was rejected or refused. */
  hasFaults = false;

  #bytes: Uint8Array = new Uint8Array(0);
  #position = 0;
  readonly #frames = new FrameReader({ messageBytesMax: 4 << 20 });

  /**
   * Calls `use` for each response that the chunk completes.
   *
   * @throws {Error} if a response is malformed
   */
  read(chunk: Uint8Array, use: () => void): void {
    this.#frames.read(chunk, (message) => {
      this.#readResponse(message);
      use();
    });
  }

  #readResponse(message: Uint8Array): void {
    this.sequence = 0;
    this.reportsStored = 0;
    this.samplesStored = 0;
    this.durability = 0;
    this.hasFaults = false;
    this.#bytes = message;
    this.#position = 0;
    const end = message.length;
    while (this.#position < end) {
      const fieldTag = this.#bytes[this.#position++]!;
      if (fieldTag === sequenceTag) this.sequence = this.#varint(end);
      else if (fieldTag === outcomeTag) this.#readOutcome(end);
      else throw new Error(`expected sequence or outcome, got tag ${fieldTag}`);
    }
  }

  #readOutcome(limit: number): void {
    const length = this.#varint(limit);
    const end = this.#position + length;
    if (end > limit) throw new Error(`expected an outcome of ${length} bytes, got ${limit - this.#position}`);
    while (this.#position < end) {
      switch (this.#bytes[this.#position++]) {
        case reportsStoredTag:
          this.reportsStored = this.#varint(end);
          break;
        case samplesStoredTag:
          this.samplesStored = this.#varint(end);
          break;
        case durabilityTag:
          this.durability = this.#varint(end);
          break;
        case copiesTag:
          this.#varint(end);
          break;
        default:
          // Every other field of an outcome describes data that was not stored.
          this.hasFaults = true;
          this.#position = end;
      }
    }
  }

  #varint(limit: number): number {
    let value = 0;
    for (let shift = 0; this.#position < limit && shift < 35; shift += 7) {
      const byte = this.#bytes[this.#position++]!;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    throw new Error(`expected a varint before byte ${limit} of ${this.#bytes.length}`);
  }
}
