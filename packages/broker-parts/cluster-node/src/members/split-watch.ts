/** The leader that a member follows. */
export interface KnownLeader {
  readonly leaderId: string | undefined;
  readonly term: number;
}

/** Counts signs of network partitions and of split brain, from the heartbeat responses of other members. */
export class SplitWatch {
  #partitions = 0;
  #secondLeaders = 0;
  /** The last term that was counted. */
  #countedTerm = 0;

  /** How often a member was silent while it was running: the network was partitioned, or its process stalled. */
  get partitions(): number {
    return this.#partitions;
  }

  /** Terms that a member claimed to lead while this one followed another leader already. */
  get secondLeaders(): number {
    return this.#secondLeaders;
  }

  /**
   * Records that a silent member responds again. It counts as a partition unless the member has only just joined or restarted.
   *
   * @param member - when it answered for the first time, and when its process started, by the same clock
   */
  returned(
    silentSinceMs: number,
    { firstMs, startedMs }: { readonly firstMs: number; readonly startedMs: number },
  ): void {
    if (Math.max(firstMs, startedMs) <= silentSinceMs) this.#partitions++;
  }

  /**
   * Records a heartbeat response, and counts a second leader if the member claims a term that has another.
   *
   * @param leadsTerm - the term that it claims to lead; 0 for none
   * @param known - this member's leader when the ping was sent, because a response from before an election proves nothing
   */
  answered(nodeId: string, leadsTerm: number, { leaderId, term }: KnownLeader): void {
    if (leaderId === undefined || leaderId === nodeId) return;
    if (leadsTerm <= this.#countedTerm || leadsTerm > term) return;
    this.#countedTerm = leadsTerm;
    this.#secondLeaders++;
  }
}
