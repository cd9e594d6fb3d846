import type { Info } from "./inspection.ts";

/** At `atMs`, the primary's replication offset was at most `offset`. */
interface Position {
  readonly atMs: number;
  readonly offset: number;
}

/** The number of positions kept, which is ten minutes at one a second. A replica that lags further is not used. */
const positionsMax = 600;

/**
 * The replication offsets of a primary over time. They show how old the data of a replica is: a replica can lag although its
 * connection to the primary is fine.
 */
export class PrimaryProgress {
  /** The primary's replication id. It changes after a failover, and offsets under different ids are not comparable. */
  #stream = "";
  /** Positions in ascending order. Only the newest is kept for each offset. */
  readonly #positions: Position[] = [];

  /**
   * Records the offset from a primary's INFO.
   *
   * @param askedAtMs - when the request was sent
   */
  note(info: Info, askedAtMs: number): void {
    const stream = info.get("master_replid") ?? "";
    const offset = Number(info.get("master_repl_offset"));
    if (stream !== this.#stream) this.#positions.length = 0;
    this.#stream = stream;
    if (this.#positions.at(-1)?.offset === offset) this.#positions.pop();
    this.#positions.push({ atMs: askedAtMs, offset });
    if (this.#positions.length > positionsMax) this.#positions.shift();
  }

  /**
   * Returns an upper bound on a replica's lag: the time since the primary was last known to have no more data than the replica
   * has now. The result is in whole milliseconds and at least 1, or undefined if the lag is unknown.
   */
  ageOf(replica: Info, nowMs: number): number | undefined {
    if (replica.get("master_replid") !== this.#stream) return undefined;
    const offset = Number(replica.get("slave_repl_offset"));
    const position = this.#positions.findLast((one) => one.offset <= offset);
    return position && Math.max(1, Math.ceil(nowMs - position.atMs));
  }
}
