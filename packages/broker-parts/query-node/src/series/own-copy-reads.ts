import type { SelectRequest } from "@mon/promql";
import type { QuerySource } from "@mon/query";
import type { OwnCopy } from "@mon/query/internal";
import type { StoredSeries } from "./host-series-source.ts";
import { openSeries } from "./stored-series.ts";

/** The rules that are evaluated at one timestamp. They pass the same object. */
export interface RuleRound {
  readonly atMs: number;
  /** The metrics that rules have written since the round began. The broker's own copy of them may lag. */
  readonly written: ReadonlySet<string>;
  readonly signal: AbortSignal;
  /** Called whenever the broker's own copy is read. */
  readonly onOwnCopy: () => void;
}

/** The longest range that a rule has read is remembered for this long, which is more than the interval of most groups. */
const rememberedMs = 600_000;

/**
 * Lets rules read the broker's own store where it has all hosts, as in a cluster of three. The copies are compared once for each round.
 * Dividing the rules among the brokers would compare them for each expression, which costs more than evaluating it.
 */
export class OwnCopyReads {
  readonly #source: QuerySource;
  readonly #openOwnCopy: QuerySource["openOwnCopy"];
  readonly #copies = new WeakMap<
    RuleRound,
    { readonly startMs: number; readonly copy: Promise<OwnCopy | undefined> }
  >();
  /** How far the rules have recently read back. A round compares that range at once. */
  #longest = { backMs: 0, atMs: 0 };

  constructor(source: QuerySource) {
    this.#source = source;
    this.#openOwnCopy = source.openOwnCopy?.bind(source);
  }

  /**
   * Opens a view for one rule. If it has read the own copy and reports missing data, the rule should be evaluated again without a round,
   * because the other members may have that data.
   */
  async open(round?: RuleRound): Promise<StoredSeries> {
    const all = await openSeries(this.#source);
    if (round === undefined || this.#openOwnCopy === undefined) return all;
    const { storedSeriesOf } = await import("../engine.ts");
    const opened = new Map<OwnCopy, StoredSeries>();
    const route = async (request: SelectRequest): Promise<[StoredSeries, SelectRequest]> => {
      const copy = await this.#copyFor(round, request);
      if (copy === undefined) return [all, request];
      round.onOwnCopy();
      if (!opened.has(copy)) opened.set(copy, storedSeriesOf(copy.view));
      return [opened.get(copy)!, { ...request, afterMs: Math.max(request.afterMs, copy.keptFromMs - 1) }];
    };
    return {
      source: {
        async *select(request) {
          const [{ source }, kept] = await route(request);
          yield* source.select(kept);
        },
      },
      async snapshot(request) {
        const [stored, kept] = await route(request);
        return await stored.snapshot?.(kept);
      },
      shares: async (reads, signal) => {
        for (const read of reads)
          if ((await this.#copyFor(round, read)) === undefined) return await all.shares?.(reads, signal);
        return undefined;
      },
      missing: () => [
        ...all.missing(),
        ...[...opened].flatMap(([copy, { missing }]) => (copy.isCurrent() ? missing() : [outdated])),
      ],
    };
  }

  /** Returns the own copy if it has all samples of a read. */
  async #copyFor(
    round: RuleRound,
    { matchers, afterMs, untilMs }: SelectRequest,
  ): Promise<OwnCopy | undefined> {
    const { atMs, written, signal } = round;
    const name = matchers.find(({ label, type }) => label === "__name__" && type === "=")?.value;
    if (untilMs > atMs || (name === undefined ? written.size > 0 : written.has(name))) return undefined;
    if (atMs - afterMs >= this.#longest.backMs || Math.abs(atMs - this.#longest.atMs) > rememberedMs)
      this.#longest = { backMs: atMs - afterMs, atMs };
    let compared = this.#copies.get(round);
    if (compared === undefined || compared.startMs > afterMs) {
      const range = { startMs: Math.floor(atMs - this.#longest.backMs), endMs: Math.ceil(atMs) };
      compared = { startMs: range.startMs, copy: this.#openOwnCopy!(range, signal) };
      this.#copies.set(round, compared);
    }
    const copy = await compared.copy;
    return copy !== undefined && copy.completeFromMs <= afterMs && copy.isCurrent() ? copy : undefined;
  }
}

const outdated = "the ring or the store of this broker has changed during the query";
