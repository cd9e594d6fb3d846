import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Client, Code, ConnectError } from "@connectrpc/connect";
import type { CarryRequestSchema, CarryResponse, FlushService } from "@mon/proto/internal";
import { FlushQueue } from "./flush-queue.ts";
import { SentSlots } from "./sent-slots.ts";

/** A batch of fragments for another broker: forwarded reports, or copies. */
export type Flush = NonNullable<MessageInitShape<typeof CarryRequestSchema>["flush"]>;
/** The response to a flush. */
export type FlushOutcome = CarryResponse["outcome"];

/**
 * How long another broker may take to store reports, in milliseconds. It is below the flush timeout, leaving time to try another
 * broker.
 */
const timeoutMsDefault = 2_000;

/** A flush that has yet to be answered. */
interface Pending {
  readonly bytes: number;
  readonly timer: NodeJS.Timeout;
  resolve(outcome: FlushOutcome): void;
  reject(error: ConnectError): void;
}

/** Sends flushes to another broker over one long-lived stream. The bytes in flight are limited, and flushes beyond that are refused. */
export class FlushStream {
  readonly #client: Client<typeof FlushService>;
  readonly #bytesMax: number;
  #queue: FlushQueue<MessageInitShape<typeof CarryRequestSchema>> | undefined;
  /** The unanswered flushes of the current stream, by sequence number. */
  #pending = new Map<number, Pending>();
  #sequence = 0;
  #bytes = 0;
  #slots = new SentSlots();

  /** @param bytesMax - the maximum bytes in flight; a single larger flush is sent alone */
  constructor(client: Client<typeof FlushService>, bytesMax: number) {
    this.#client = client;
    this.#bytesMax = bytesMax;
  }

  /** The bytes in flight. */
  get bytesUnderWay(): number {
    return this.#bytes;
  }

  /** The slots that the other broker knows. They hold for one stream, so a flush must be sent in the turn in which it was encoded. */
  get slots(): SentSlots {
    return this.#slots;
  }

  /**
   * Sends a flush, and opens the stream if need be.
   *
   * @param bytes - its approximate size
   * @throws {ConnectError} RESOURCE_EXHAUSTED if too much is in flight, in which case nothing was sent; DEADLINE_EXCEEDED after a
   * timeout, or another code if the stream broke, in which cases the outcome is unknown
   */
  send(flush: Flush, bytes: number, timeoutMs: number = timeoutMsDefault): Promise<FlushOutcome> {
    if (this.#bytes > 0 && this.#bytes + bytes > this.#bytesMax) {
      const reason = `more than ${this.#bytesMax} bytes are in flight to that broker already`;
      return Promise.reject(new ConnectError(reason, Code.ResourceExhausted));
    }
    const queue = this.#queue ?? this.#open();
    const sequence = ++this.#sequence;
    return new Promise((resolve, reject) => {
      // After a timeout, the bytes still count as in flight until the response arrives.
      const late = (): void => {
        reject(new ConnectError(`no answer within ${timeoutMs} ms`, Code.DeadlineExceeded));
      };
      this.#pending.set(sequence, { bytes, timer: setTimeout(late, timeoutMs), resolve, reject });
      this.#bytes += bytes;
      queue.put({ sequence, flush });
    });
  }

  /** Ends the stream, without waiting for the flushes in flight. */
  close(): void {
    this.#queue?.end();
  }

  #open(): FlushQueue<MessageInitShape<typeof CarryRequestSchema>> {
    const queue = new FlushQueue<MessageInitShape<typeof CarryRequestSchema>>();
    const pending = new Map<number, Pending>();
    this.#queue = queue;
    this.#pending = pending;
    this.#sequence = 0;
    void this.#follow(queue, pending);
    return queue;
  }

  async #follow(
    queue: FlushQueue<MessageInitShape<typeof CarryRequestSchema>>,
    pending: Map<number, Pending>,
  ): Promise<void> {
    let failure = new ConnectError("the stream has ended", Code.Unavailable);
    try {
      for await (const { sequence, outcome } of this.#client.carry(queue)) {
        const flush = pending.get(sequence);
        if (flush === undefined) continue;
        pending.delete(sequence);
        this.#release(flush);
        flush.resolve(outcome);
      }
    } catch (error) {
      failure = ConnectError.from(error, Code.Unavailable);
    }
    // The next flush opens a new stream.
    this.#queue = undefined;
    this.#slots = new SentSlots();
    queue.end();
    for (const flush of pending.values()) {
      this.#release(flush);
      flush.reject(failure);
    }
  }

  #release({ bytes, timer }: Pending): void {
    clearTimeout(timer);
    this.#bytes -= bytes;
  }
}

/** Converts a failed or unexpected outcome to an error. */
export function refusalOf({ case: kind, value }: FlushOutcome): ConnectError {
  if (kind === "noRoom") return new ConnectError(value, Code.ResourceExhausted);
  return new ConnectError(
    kind === "failed" ? value : `the answer to a flush was of the kind ${kind}`,
    Code.Unavailable,
  );
}
