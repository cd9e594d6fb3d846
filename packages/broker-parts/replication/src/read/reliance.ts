import type { Clock } from "@mon/base/internal";
import { callWithin } from "../call.ts";
import { mayBeIncomplete } from "../completeness.ts";
import type { Holders } from "../topology.ts";

export interface RelianceDeps {
  readonly clock: Clock;
  /** Whether a member is known to run. If the result needs such a member, the timeout does not apply to it. */
  readonly isWorking?: ((nodeId: string) => boolean) | undefined;
  /** Called when a member has not replied in time. */
  readonly timedOut?: ((nodeId: string) => void) | undefined;
}

/** One read from all members. */
export interface ReliantRead {
  readonly holders: Holders;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** The members that the result has to do without from the start. */
  readonly absentIds?: Iterable<string>;
}

/** The longest wait for a member that is working. A search through very many hosts or series is silent until it has found them all. */
const workMsMax = 60_000;

/** Tracks how much one read depends on each member, and so how long it waits for it. */
export class Reliance {
  readonly #deps: RelianceDeps;
  readonly #read: ReliantRead;
  readonly #absentIds: Set<string>;
  readonly #awaitedIds = new Set<string>();

  constructor(deps: RelianceDeps, read: ReliantRead) {
    this.#deps = deps;
    this.#read = read;
    this.#absentIds = new Set(read.absentIds);
  }

  /**
   * Calls a member. It gives up at the timeout, unless the member is working and those that have replied do not suffice. While others are
   * still awaited, giving up would save no time, and any further failure would make the result incomplete.
   */
  async call<Value>(nodeId: string, call: () => Promise<Value>): Promise<Value> {
    const { clock, isWorking, timedOut } = this.#deps;
    const { holders, timeoutMs, signal } = this.#read;
    const keepsWaiting = (waitedMs: number): boolean =>
      mayBeIncomplete(holders, [...this.#absentIds, ...this.#awaitedIds]) &&
      waitedMs < workMsMax &&
      !signal?.aborted &&
      isWorking?.(nodeId) === true;
    // The timeouts of all members may pass in one turn, so each is counted before its error arrives.
    const giveUp = (): void => {
      this.#absentIds.add(nodeId);
      timedOut?.(nodeId);
    };
    this.#awaitedIds.add(nodeId);
    try {
      return await callWithin(clock, timeoutMs, call, giveUp, keepsWaiting);
    } catch (error) {
      this.#absentIds.add(nodeId);
      throw error;
    } finally {
      this.#awaitedIds.delete(nodeId);
    }
  }
}
