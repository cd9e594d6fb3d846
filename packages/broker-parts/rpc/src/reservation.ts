import { Code, ConnectError } from "@connectrpc/connect";
import type { ByteBudget } from "@mon/intake";
import { OverloadError } from "@mon/intake";

/** How long a request waits for room, in milliseconds. */
const waitMsMax = 5_000;
const outOfRoom = "too many bytes are in flight, try again shortly";

/**
 * The bytes that one request holds in a budget, until it is disposed. It grows with the bytes that have arrived or have been
 * decompressed, never with a length that the sender only announces, so a slow sender holds no more than it has sent.
 */
export class Reservation implements Disposable {
  readonly #budget: ByteBudget;
  #bytes = 0;

  constructor(budget: ByteBudget) {
    this.#budget = budget;
  }

  /** Adds bytes if there is room now. */
  tryAdd(bytes: number): boolean {
    const hasRoom = this.#bytes === 0 ? this.#budget.tryAcquire(bytes) : this.#budget.tryGrow(bytes, this);
    if (hasRoom) this.#bytes += bytes;
    return hasRoom;
  }

  /** Adds bytes, and waits for room if necessary. @throws {ConnectError} UNAVAILABLE when there is no room in time */
  async add(bytes: number): Promise<void> {
    if (this.tryAdd(bytes)) return;
    const holder = this.#bytes === 0 ? undefined : this;
    await this.#budget.acquire(bytes, AbortSignal.timeout(waitMsMax), holder).catch((cause: unknown) => {
      const message = cause instanceof OverloadError ? cause.message : outOfRoom;
      throw new ConnectError(message, Code.Unavailable, undefined, undefined, cause);
    });
    this.#bytes += bytes;
  }

  [Symbol.dispose](): void {
    this.#budget.release(this.#bytes);
    this.#budget.finish(this);
    this.#bytes = 0;
  }
}

/** Whether an error says that a {@link Reservation} got no room. */
export function isOutOfRoom(error: unknown): error is ConnectError {
  return (
    error instanceof ConnectError && (error.rawMessage === outOfRoom || error.cause instanceof OverloadError)
  );
}
