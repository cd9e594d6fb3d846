/** The leader that a member follows. */
export interface KnownLeader {
  readonly leaderId: string | undefined;
  readonly term: number;
}

/** Counts what shows that a cluster was split, by what other members answer to heartbeats. */
export class SplitWatch {
  #partitions = 0;
  #secondLeaders = 0;
  /** The last term that was counted. */
  #countedTerm = 0;

  /** How often a member was silent although it ran: the network was cut, or its process stalled. */
  get partitions(): number {
    return this.#partitions;
  }

  /** Terms that a member claimed to lead while this one followed another leader already. */
  get secondLeaders(): number {
    return this.#secondLeaders;
  }

  /**
   * A silent member answers. One that has just joined had never done so, and one that was restarted has another process.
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
   * A member has answered.
   *
   * @param leadsTerm - the term that it claims to lead; 0 for none
   * @param known - the leader of this member when it asked: an answer from before an election proves nothing
   */
  answered(nodeId: string, leadsTerm: number, { leaderId, term }: KnownLeader): void {
    if (leaderId === undefined || leaderId === nodeId) return;
    if (leadsTerm <= this.#countedTerm || leadsTerm > term) return;
    this.#countedTerm = leadsTerm;
    this.#secondLeaders++;
  }
}
