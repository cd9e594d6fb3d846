import type { Entry, LogIndex } from "../../entry.ts";
import { hold } from "./violation.ts";

/**
 * What the state machines have applied. All machines must have the same history hash at the same index, including those
 * that were restored from a snapshot.
 */
export class MachineHistory {
  /** The history hash at each command's index. */
  readonly #chains: (string | undefined)[] = [];
  /** The index at which each request took effect. */
  readonly #requests = new Map<string, LogIndex>();
  readonly #results = new Map<string, unknown>();
  /** The timestamp of the last command. */
  #timestampMs = 0;

  /**
   * @param request - the client request that this command executed, if any
   * @throws {Violation} when another machine has a different history, or the request already took effect
   */
  applied({ index, timestampMs }: Entry, chain: string, request: string | undefined, result?: unknown): void {
    if (this.#chains[index] === undefined) {
      this.#chains[index] = chain;
      hold(
        timestampMs >= this.#timestampMs,
        "time never goes back",
        () => `command ${index} has the time ${timestampMs}, after one with ${this.#timestampMs}`,
      );
      this.#timestampMs = timestampMs;
      if (request !== undefined) {
        const before = this.#requests.get(request);
        hold(
          before === undefined,
          "each request once",
          () => `request ${request} took effect twice, at ${before} and ${index}`,
        );
        this.#requests.set(request, index);
        this.#results.set(request, result);
      }
      return;
    }
    hold(
      this.#chains[index] === chain,
      "state machine safety",
      () => `the machines' histories differ up to ${index}`,
    );
  }

  /** @throws {Violation} when the snapshot's history differs from the log's */
  restored(index: LogIndex, chain: string): void {
    const known = this.#chains[index];
    hold(
      known === undefined || known === chain,
      "a snapshot is its log",
      () => `a snapshot differs from the history up to ${index}`,
    );
  }

  /** Returns the history hash at a command's index. */
  chainAt(index: LogIndex): string {
    return this.#chains[index] ?? "";
  }

  /** Returns what the state machine returned when a request took effect. */
  resultOf(request: string): unknown {
    return this.#results.get(request);
  }

  /** Returns the index at which a request took effect, or undefined if it did not. */
  indexOf(request: string): LogIndex | undefined {
    return this.#requests.get(request);
  }
}
