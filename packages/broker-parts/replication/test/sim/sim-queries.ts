import assert from "node:assert";
import { type QueryResult, queryInstant, type SeriesSource } from "@mon/promql";
import {
  type Divide,
  hostLabels,
  joinPartResults,
  type PartResult,
  type QueryPart,
  queryPart,
} from "@mon/promql/internal";
import type { HostRuns, SampleSelector, TimeRange } from "@mon/store";
import type { HostShare } from "@mon/store/internal";
import { collect } from "../../../../../tools/harness/collect.ts";
import { callWithin } from "../../src/call.ts";
import { ReplicationError } from "../../src/errors.ts";
import type { UnionReader } from "../../src/read/union-reader.ts";
import type { CopySharesDeps } from "../../src/shares/copy-shares.ts";
import { CopyShares } from "../../src/shares/copy-shares.ts";
import { selectCompleted } from "../../src/shares/select-completed.ts";
import type { SimStore } from "./sim-store.ts";

export interface PartRequest {
  readonly part: QueryPart;
  readonly share: HostShare;
  readonly range: TimeRange;
}

/** A result, with the samples from which it was computed. */
export interface Traced<Result> {
  readonly result: Result;
  readonly hosts: readonly HostRuns[];
}

interface SimQueriesDeps extends Omit<CopySharesDeps, "keptFromMs" | "nextQueryTurn"> {
  readonly store: SimStore;
  readonly reader: UnionReader;
  readonly ask: (request: PartRequest) => Promise<Traced<PartResult>>;
}

const breathe = async (): Promise<void> => {};

/** A broker's side of divided queries, with the real plan and the real engine. */
export class SimQueries {
  readonly shares: CopyShares;
  readonly #deps: SimQueriesDeps;

  constructor(deps: SimQueriesDeps) {
    this.#deps = deps;
    this.shares = new CopyShares({ ...deps, keptFromMs: () => 0, nextQueryTurn: breathe }, 500);
  }

  /** Evaluates a query that reads one range. @returns undefined where a broker would fall back to the union of all copies */
  async divide(query: string, range: TimeRange): Promise<Traced<QueryResult> | undefined> {
    const { clock, ask } = this.#deps;
    const shares = await this.shares.plan([{ matchers: [], range }], new AbortController().signal);
    if (shares === undefined) return undefined;
    const hosts: HostRuns[] = [];
    const divide: Divide = async (part) => {
      const parts = await Promise.all(
        shares.map((share) => callWithin(clock, 5_000, () => ask({ part, share, range }))),
      );
      hosts.push(...parts.flatMap((one) => one.hosts));
      return joinPartResults(parts.map(({ result }) => result));
    };
    const source = { divide, select: () => assert.fail("the query is divisible") };
    try {
      return { result: await queryInstant(source, query, range.endMs), hosts };
    } catch (error) {
      if (error instanceof ReplicationError) return undefined;
      throw error;
    }
  }

  async evaluate({ part, share: { hostIds, copy }, range }: PartRequest): Promise<Traced<PartResult>> {
    const { store, reader } = this.#deps;
    const missing: string[] = [];
    const own = (selector: SampleSelector) => store.select(selector);
    const union = (selector: SampleSelector) =>
      reader.scan(selector, (reasons) => missing.push(...reasons), breathe);
    const selector = { hostIds, range };
    const hosts = await collect(
      copy!.differing ? selectCompleted({ own, union }, copy!.differing, selector, breathe) : own(selector),
    );
    this.shares.assertCurrent(copy!);
    assert.deepEqual([...missing, ...hosts.flatMap((host) => host.missing)], []);
    return { result: await queryPart(sourceOf(hosts), part), hosts };
  }
}

export function sourceOf(hosts: readonly HostRuns[]): SeriesSource {
  return {
    async *select() {
      for (const { hostId, runs } of hosts)
        yield runs.map((run) => ({ ...run, labels: hostLabels(hostId, run.series) }));
    },
  };
}
