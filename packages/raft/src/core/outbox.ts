import type { NodeId, Term } from "../entry.ts";
import type { Message } from "../message.ts";

/**
 * Outgoing messages, delayed until the state that they depend on is durable (R29):
 *
 * - Every message waits until its term, and the vote in that term, are durable.
 * - A response that acknowledges entries or grants a vote also waits for that write. Other messages do not, so a leader
 *   sends entries in parallel with its own write.
 */
export class Outbox {
  /** Messages that can be sent as soon as term and vote are durable. */
  #free: Message[] = [];
  /** Responses that wait for the next write. */
  #claims: Message[] = [];
  /** Messages that wait for the write in progress. */
  #writing: Message[] = [];
  /** Responses whose write is durable. */
  #released: Message[] = [];

  /** Adds a message that depends only on its term. */
  send(message: Message): void {
    this.#free.push(message);
  }

  /** Adds a response that acknowledges the current state in memory. */
  sendWhenDurable(message: Message): void {
    this.#claims.push(message);
  }

  /** Assigns waiting responses to the write that starts now, which includes the current state. */
  beginWrite(termDurable: boolean): void {
    this.#writing = this.#claims;
    this.#claims = [];
    if (!termDurable) {
      this.#writing.push(...this.#free);
      this.#free = [];
    }
  }

  /**
   * Releases the responses of the completed write.
   *
   * @returns the messages this node sent to itself: its own vote
   */
  endWrite(self: NodeId): Message[] {
    const own: Message[] = [];
    for (const message of this.#writing) {
      (message.to === self ? own : this.#released).push(message);
    }
    this.#writing = [];
    return own;
  }

  /** Releases responses when there is nothing to write, because their state is durable already. */
  settle(): void {
    this.#released.push(...this.#claims);
    this.#claims = [];
  }

  /** Removes and returns the ready messages. */
  take(termDurable: boolean): Message[] {
    const messages = this.#released;
    this.#released = [];
    if (termDurable) {
      messages.push(...this.#free);
      this.#free = [];
    }
    return messages;
  }

  /** Drops messages that are obsolete in a new term: requests and votes of earlier ones. */
  raiseTerm(term: Term): void {
    const keep = (message: Message): boolean => message.term >= term || ANSWERS.has(message.type);
    this.#free = this.#free.filter(keep);
    this.#claims = this.#claims.filter(keep);
    this.#writing = this.#writing.filter(keep);
    this.#released = this.#released.filter(keep);
  }
}

/** Responses to forwarded client requests. They are valid in any term. */
const ANSWERS: ReadonlySet<Message["type"]> = new Set(["proposeResponse", "readIndexResponse"]);
