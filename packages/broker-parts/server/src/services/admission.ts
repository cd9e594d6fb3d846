import type { ByteBudget, Outcome } from "@mon/intake";
import { OverloadError } from "@mon/intake";

/** How long a batch waits for room before it is refused, in milliseconds. */
const waitMsMax = 5_000;
/**
 * How much a stream may send each time that it has waited for an overloaded broker. Only one of its batches waits at a time, so a stream
 * of small batches would otherwise get far less than its share.
 */
const turnBytes = 65_536;

/**
 * Admits batches while there is room, first in the byte budget of their connection, then in that of the broker. While a batch waits,
 * nothing more is read from its stream, which slows the sender down. A batch that has waited too long is refused.
 */
export class Admission {
  readonly #connection: ByteBudget;
  readonly #broker: ByteBudget;
  #turnBytesLeft = 0;

  constructor(connection: ByteBudget, broker: ByteBudget) {
    this.#connection = connection;
    this.#broker = broker;
  }

  /** Admits a batch if there is room now. */
  tryEnter(bytes: number): boolean {
    if (!this.#connection.tryAcquire(bytes)) return false;
    this.#turnBytesLeft -= bytes;
    if (this.#broker.tryAcquire(bytes, this.#turnBytesLeft >= 0)) return true;
    this.#connection.release(bytes);
    return false;
  }

  /** Admits a batch, or waits for room. @returns why it was refused, or undefined */
  async enter(bytes: number, signal: AbortSignal): Promise<string | undefined> {
    if (!this.#connection.tryAcquire(bytes)) {
      const refusal = await awaitRoom(this.#connection, "this connection", bytes, signal);
      if (refusal !== undefined) return refusal;
    }
    if (this.#broker.tryAcquire(bytes)) return undefined;
    const refusal = await awaitRoom(this.#broker, "the broker", bytes, signal);
    if (refusal === undefined) this.#turnBytesLeft = turnBytes - bytes;
    else this.#connection.release(bytes);
    return refusal;
  }

  /** Releases the bytes of a batch in both budgets. */
  leave(bytes: number): void {
    this.#broker.release(bytes);
    this.#connection.release(bytes);
  }
}

/** The outcome of a batch that was not admitted. */
export function refusedOutcome(reports: number, message: string): Outcome {
  return {
    reportsStored: 0,
    samplesStored: 0,
    durability: undefined,
    copies: 0,
    rejections: [],
    refusals: Array.from({ length: reports }, (_, reportIndex) => ({ reportIndex, message })),
    retryDelayMs: 1_000,
  };
}

/** Returns why there was no room, or undefined. */
async function awaitRoom(
  budget: ByteBudget,
  whose: string,
  bytes: number,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    await budget.acquire(bytes, AbortSignal.any([signal, AbortSignal.timeout(waitMsMax)]));
    return undefined;
  } catch (error) {
    // Otherwise a signal has ended the wait: there was no room in time, or the caller has gone.
    return error instanceof OverloadError ? error.message : `${whose} has too many bytes in flight`;
  }
}
