import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Client, Code, ConnectError } from "@connectrpc/connect";
import type { CarryRequestSchema, CarryResponse, FlushService } from "@mon/proto";
import { FlushQueue } from "./flush-queue.ts";

/** What is sent. */
export type Flush = NonNullable<MessageInitShape<typeof CarryRequestSchema>["flush"]>;
/** What became of it. */
export type FlushOutcome = CarryResponse["outcome"];

/** How long another broker may take to store reports, in milliseconds: less than a flush may, so that another can still store them. */
const timeoutMsDefault = 2_000;

/** A flush that has yet to be answered. */
interface Pending {
  readonly bytes: number;
  readonly timer: NodeJS.Timeout;
  resolve(outcome: FlushOutcome): void;
  reject(error: ConnectError): void;
}

/** Flushes for another broker, on one stream that stays open. What is under way is bounded by bytes; what is beyond is refused. */
export class FlushStream {
  readonly #client: Client<typeof FlushService>;
  readonly #bytesMax: number;
  #queue: FlushQueue<MessageInitShape<typeof CarryRequestSchema>> | undefined;
  /** Of the stream that is open. */
  #pending = new Map<number, Pending>();
  #sequence = 0;
  #bytes = 0;

  /** @param bytesMax - under way at a time, in bytes; a single larger flush goes alone */
  constructor(client: Client<typeof FlushService>, bytesMax: number) {
    this.#client = client;
    this.#bytesMax = bytesMax;
  }

  /** Bytes that are under way. */
  get bytesUnderWay(): number {
    return this.#bytes;
  }

  /**
   * Sends a flush, and opens the stream if need be.
   *
   * @param bytes - its size, about
   * @throws {ConnectError} RESOURCE_EXHAUSTED when too much is under way, and nothing was sent; DEADLINE_EXCEEDED when no
   *   answer came in time, others when the stream broke: then it is not known what became of it
   */
  send(flush: Flush, bytes: number, timeoutMs: number = timeoutMsDefault): Promise<FlushOutcome> {
    if (this.#bytes > 0 && this.#bytes + bytes > this.#bytesMax) {
      const reason = `more than ${this.#bytesMax} bytes are under way to that broker already`;
      return Promise.reject(new ConnectError(reason, Code.ResourceExhausted));
    }
    const queue = this.#queue ?? this.#open();
    const sequence = ++this.#sequence;
    return new Promise((resolve, reject) => {
      // Its bytes count as under way until it is answered.
      const late = (): void => {
        reject(new ConnectError(`no answer within ${timeoutMs} ms`, Code.DeadlineExceeded));
      };
      this.#pending.set(sequence, { bytes, timer: setTimeout(late, timeoutMs), resolve, reject });
      this.#bytes += bytes;
      queue.put({ sequence, flush });
    });
  }

  /** Ends the stream; what is under way is not waited for. */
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
    // The next flush opens another.
    if (this.#queue === queue) this.#queue = undefined;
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

/** What an outcome that is no answer says. */
export function refusalOf({ case: kind, value }: FlushOutcome): ConnectError {
  if (kind === "noRoom") return new ConnectError(value, Code.ResourceExhausted);
  return new ConnectError(
    kind === "failed" ? value : `the answer to a flush was of the kind ${kind}`,
    Code.Unavailable,
  );
}
