import type { Entry, NodeId } from "../../entry.ts";
import { hold } from "./violation.ts";

/** Records the order of requested membership changes and delivered messages, to check that no change loses the majority. */
export class ChangeHistory {
  #requests = 0;
  /** The number of the first request with each timestamp. The entry of a change carries the timestamp of its request. */
  readonly #numbers = new Map<number, number>();
  /** For each receiver and sender, how many requests had been made when the last message arrived. */
  readonly #contacts = new Map<NodeId, Map<NodeId, number>>();

  requested(timestampMs: number): void {
    this.#requests++;
    if (!this.#numbers.has(timestampMs)) {
      this.#numbers.set(timestampMs, this.#requests);
    }
  }

  delivered(from: NodeId, to: NodeId): void {
    const contacts = this.#contacts.get(to) ?? new Map<NodeId, number>();
    this.#contacts.set(to, contacts.set(from, this.#requests));
  }

  /** Checks that a majority of the new voters has reached the leader since the change was requested. */
  votersChanged(leader: NodeId, { index, timestampMs }: Entry, voters: readonly NodeId[]): void {
    const request = this.#numbers.get(timestampMs) ?? 0;
    const contacts = this.#contacts.get(leader);
    const silent = voters.filter((id) => id !== leader && (contacts?.get(id) ?? 0) < request);
    hold(
      silent.length < voters.length / 2,
      "liveness",
      () => `${leader} changed the voters to [${voters}] at ${index}, although [${silent}] had not responded`,
    );
  }
}
