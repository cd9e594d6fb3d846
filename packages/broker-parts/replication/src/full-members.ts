import type { Clock } from "@mon/base/internal";
import type { WriteFate } from "@mon/store";

/** How long a member counts as full after its last refusal. Refused series return with each scrape, so this spans several scrapes. */
const fullMs = 600_000;

/** Remembers the members that have recently refused series for lack of memory. */
export class FullMembers {
  readonly #clock: Pick<Clock, "now">;
  /** The time of each member's last refusal. */
  readonly #refusedMs = new Map<string, number>();

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /** Records the results of a write to a member. */
  note(nodeId: string, fates: readonly WriteFate[]): void {
    if (fates.some((fate) => fate.status !== "retry" && fate.memoryReason !== undefined))
      this.#refusedMs.set(nodeId, this.#clock.now());
  }

  /** Returns the ids of the members that count as full now. */
  current(): string[] {
    for (const [nodeId, refusedMs] of this.#refusedMs)
      if (this.#clock.now() - refusedMs >= fullMs) this.#refusedMs.delete(nodeId);
    return [...this.#refusedMs.keys()];
  }
}
