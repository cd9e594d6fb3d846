import type { ByteBudget, Outcome } from "@mon/intake";

/** How long a batch waits for room before it is refused, in milliseconds. */
const waitMsMax = 5_000;

/**
 * Admits batches while there is room, first in the byte budget of their connection, then in that of the broker. While a batch waits,
 * nothing more is read from its stream, which slows the sender down. A batch that has waited too long is refused.
 */
export class Admission {
  readonly #connection: ByteBudget;
  readonly #broker: ByteBudget;

  constructor(connection: ByteBudget, broker: ByteBudget) {
    this.#connection = connection;
    this.#broker = broker;
  }

  /** Admits a batch if there is room now. */
  tryEnter(bytes: number): boolean {
    if (!this.#connection.tryAcquire(bytes)) return false;
    if (this.#broker.tryAcquire(bytes)) return true;
    this.#connection.release(bytes);
    return false;
  }

  /** Admits a batch, or waits for room. @returns why it was refused, or undefined */
  async enter(bytes: number, signal: AbortSignal): Promise<string | undefined> {
    if (!this.#connection.tryAcquire(bytes)) {
      if (!(await hasRoom(this.#connection, bytes, signal)))
        return "this connection has too many bytes in flight";
    }
    if (!this.#broker.tryAcquire(bytes)) {
      if (!(await hasRoom(this.#broker, bytes, signal))) {
        this.#connection.release(bytes);
        return "the broker has too many bytes in flight";
      }
    }
    return undefined;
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

async function hasRoom(budget: ByteBudget, bytes: number, signal: AbortSignal): Promise<boolean> {
  try {
    await budget.acquire(bytes, AbortSignal.any([signal, AbortSignal.timeout(waitMsMax)]));
    return true;
  } catch {
    // Only the signals end the wait: there was no room in time, or the caller has gone.
    return false;
  }
}
