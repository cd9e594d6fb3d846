/** Counts the memory that a query holds. Code calls `hold` before a large allocation, and `release` when it drops the memory. */
export interface MemoryAccount {
  /** @throws if the query may not hold this much more; nothing is counted then */
  hold(bytes: number): void;
  release(bytes: number): void;
}
