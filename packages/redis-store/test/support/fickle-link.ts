import { setImmediate as nextTurn } from "node:timers/promises";
import { ServerError } from "../../src/servers/server-error.ts";
import type { Servers, SlotBatch, SlotOutcome } from "../../src/servers/servers.ts";

/**
 * Injects the faults of networks and slot migrations into a store's writes. Batches are delayed past later ones, and links break,
 * after which the commands in flight are executed at once, much later, or never.
 */
export class FickleLink {
  readonly #send: Servers["send"];
  readonly #random: () => number;
  readonly #late: (readonly SlotBatch[])[] = [];

  constructor(servers: Servers, random: () => number) {
    this.#send = servers.send.bind(servers);
    this.#random = random;
    servers.send = (batches) => this.#pass(batches);
  }

  /** Executes one delayed batch from a link that has since broken. Returns whether there was one. */
  async deliverOne(): Promise<boolean> {
    const [late] = this.#late.splice(Math.floor(this.#random() * this.#late.length), 1);
    if (late === undefined) return false;
    await this.#send(late);
    return true;
  }

  async #pass(batches: readonly SlotBatch[]): Promise<readonly SlotOutcome[]> {
    const isCut = this.#random() < 0.1;
    const isSlow = this.#random() < 0.3;
    if (isCut) {
      const fate = this.#random();
      if (fate < 0.4) this.#late.push(batches);
      else if (fate < 0.7) await this.#send(batches);
      return batches.map(() => ({ error: cut() }));
    }
    if (isSlow) for (let turns = 0; turns < 20; turns++) await nextTurn();
    return await this.#send(batches);
  }
}

/** Returns the error that a caller gets when its link breaks. */
function cut(): ServerError {
  const facts = { fault: "cut", isRetryable: true, isInDoubt: true, retryDelayMs: 1 } as const;
  return new ServerError("STORE_UNAVAILABLE", "the link was cut", facts);
}
