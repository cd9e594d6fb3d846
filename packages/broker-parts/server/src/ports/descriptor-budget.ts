import { readOpenFilesLimit } from "@mon/runtime";

/** The share of the descriptors that is kept for the store, other brokers and receivers, and its bounds. */
const reserve = { share: 1 / 8, min: 128, max: 1_024 } as const;
/** The limit is read again with every so many new connections, because it can be changed for a running process. */
const connectionsPerRead = 32;

/** The file descriptors that the connections of clients may take, on all ports together. */
export class DescriptorBudget {
  /** The number of open connections. */
  used = 0;
  readonly #readLimit: () => number | undefined;
  #limit = Number.POSITIVE_INFINITY;
  #connections = 0;

  /** @param readLimit - returns the process's limit on open files, or undefined if it is not known now */
  constructor(readLimit: () => number | undefined = readOpenFilesLimit) {
    this.#readLimit = readLimit;
  }

  /** The process's limit on open files, as of the last {@link refresh}. It is infinite while it is unknown. */
  get limit(): number {
    return this.#limit;
  }

  /** The number of connections that leave the reserve free. */
  get max(): number {
    const limit = this.#limit;
    return Math.floor(limit - Math.min(Math.max(reserve.share * limit, reserve.min), reserve.max, limit / 2));
  }

  /** Call it for each new connection. */
  refresh(): void {
    if (this.#connections++ % connectionsPerRead === 0) this.#limit = this.#readLimit() ?? this.#limit;
  }
}
