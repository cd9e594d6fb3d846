import { setImmediate as nextTurn } from "node:timers/promises";
import type { ReadBatch, ReadOutcome } from "../servers/servers.ts";
import type { ReadServers } from "./replica-view.ts";

/**
 * The servers for reads of many hosts that go on side by side: what they ask in one turn of the event loop goes to each primary in
 * one write. Each still waits for its own answers before it asks the next, so that the order of R15 holds.
 */
export class JoinedReads implements ReadServers {
  readonly deployment: ReadServers["deployment"];
  readonly #servers: ReadServers;
  readonly #signal: AbortSignal | undefined;
  #open: { readonly batches: ReadBatch[]; readonly outcomes: Promise<readonly ReadOutcome[]> } | undefined;

  /** @param signal - that of all reads */
  constructor(servers: ReadServers, signal: AbortSignal | undefined) {
    this.deployment = servers.deployment;
    this.#servers = servers;
    this.#signal = signal;
  }

  async read(batches: readonly ReadBatch[]): Promise<readonly ReadOutcome[]> {
    if (this.#open === undefined) {
      const all: ReadBatch[] = [];
      this.#open = { batches: all, outcomes: this.#send(all) };
    }
    const { batches: all, outcomes } = this.#open;
    const begin = all.length;
    for (const batch of batches) all.push(batch);
    return (await outcomes).slice(begin, begin + batches.length);
  }

  incarnation(slot: number, purpose?: "write" | "read"): number {
    return this.#servers.incarnation(slot, purpose);
  }

  async #send(batches: readonly ReadBatch[]): Promise<readonly ReadOutcome[]> {
    await nextTurn();
    this.#open = undefined;
    return await this.#servers.read(batches, this.#signal && { signal: this.#signal });
  }
}
