import type { Querier, QueryShortcuts, SeriesSelector } from "../store.ts";
import type { MemoryAccount } from "./memory-account.ts";

/** The reads of a store whose memory grows with what they select. */
export type MeteredReads = Querier & Pick<QueryShortcuts, "targets" | "labelValues">;

interface OpenedAccount extends MemoryAccount, Disposable {
  /** The error with which it has refused memory. A store reports that as a failure of its disk. */
  readonly refusal?: Error | undefined;
}

/** Opens an account that shares the limit on the memory of queries. Disposing it releases all that it holds. */
export type OpenAccount = () => OpenedAccount;

/** Gives each read that has no account its own, so that exports and the reads of other brokers cannot exhaust the memory either. */
export function meteredReads(store: MeteredReads, open: OpenAccount | undefined): MeteredReads {
  if (open === undefined) return store;
  async function* stream<Selector extends SeriesSelector, T>(
    selector: Selector,
    read: (selector: Selector) => AsyncIterable<T>,
  ): AsyncGenerator<T> {
    using memory = open!();
    try {
      yield* read({ ...selector, memory });
    } catch (error) {
      throw unwrapped(error, memory);
    }
  }
  async function call<T>(
    selector: SeriesSelector,
    read: (selector: SeriesSelector) => Promise<T>,
  ): Promise<T> {
    if (selector.memory !== undefined) return await read(selector);
    using memory = open!();
    return await read({ ...selector, memory }).catch((error: unknown) => {
      throw unwrapped(error, memory);
    });
  }
  return {
    select: (selector) =>
      selector.memory ? store.select(selector) : stream(selector, (own) => store.select(own)),
    series: (selector) =>
      selector.memory ? store.series(selector) : stream(selector, (own) => store.series(own)),
    targets: (selector) => call(selector, (own) => store.targets(own)),
    labelValues: (label, selector) => call(selector, (own) => store.labelValues(label, own)),
  };
}

function unwrapped(error: unknown, { refusal }: OpenedAccount): unknown {
  return refusal !== undefined && error instanceof Error && error.cause === refusal ? refusal : error;
}
