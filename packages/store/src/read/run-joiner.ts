import { seriesKey } from "../sample/sample.ts";
import type { HostRuns } from "../store.ts";
import type { SeriesRun } from "./columns.ts";
import { combinedResult, joinRuns } from "./join-runs.ts";

/** The work between two pauses, in samples. It takes about a millisecond. */
const samplesPerTurn = 262_144;
/** The fixed cost of a run, in samples. */
const samplesPerRun = 256;
/** What a series key costs, in samples. */
const samplesPerKey = 512;

/** Joins the runs of hosts as `joinRuns` does, and yields to the event loop meanwhile: a host may have a million series. */
export class RunJoiner {
  readonly #breathe: () => Promise<void>;
  #work = 0;

  /** @param breathe - yields to the event loop */
  constructor(breathe: () => Promise<void>) {
    this.#breathe = breathe;
  }

  /** Joins results of one host, in any order, into a complete one. */
  async joinResults(hostId: string, results: readonly HostRuns[]): Promise<HostRuns> {
    const runs = results.flatMap((result) => result.runs);
    return combinedResult(hostId, results.length > 1 ? await this.joinAny(runs) : runs, results);
  }

  /** Joins runs of any series of one host, in any order. */
  async joinAny(runs: Iterable<SeriesRun>): Promise<SeriesRun[]> {
    const parts = new Map<string, SeriesRun[]>();
    for (const run of runs) {
      const key = seriesKey(run.series);
      const known = parts.get(key);
      if (known === undefined) parts.set(key, [run]);
      else known.push(run);
      if (this.#isSpent(samplesPerKey)) await this.#breathe();
    }
    return await this.join(parts.values());
  }

  /** Joins the parts of each series of one host. */
  async join(partsOfSeries: Iterable<readonly SeriesRun[]>): Promise<SeriesRun[]> {
    const runs: SeriesRun[] = [];
    let pending: (readonly SeriesRun[])[] = [];
    for (const parts of partsOfSeries) {
      pending.push(parts);
      let work = samplesPerRun;
      for (const { values } of parts) work += samplesPerRun + values.length;
      if (!this.#isSpent(work)) continue;
      for (const run of joinRuns(pending)) runs.push(run);
      pending = [];
      await this.#breathe();
    }
    return runs.concat(joinRuns(pending));
  }

  #isSpent(work: number): boolean {
    this.#work += work;
    if (this.#work < samplesPerTurn) return false;
    this.#work = 0;
    return true;
  }
}
