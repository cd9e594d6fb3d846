import { setTimeout as delay } from "node:timers/promises";
import type { QuerySource } from "@mon/query";
import type { Lifecycle } from "./lifecycle.ts";

/** Dependencies of {@link ReadReadiness}. */
export interface ReadReadinessDeps {
  readonly lifecycle: Pick<Lifecycle, "health">;
  readonly source: QuerySource;
  /** The host whose samples are read as a test. It need not have any. */
  readonly hostId: string;
  /** Returns why callers cannot be authenticated, or undefined if they can. */
  readonly accessProblem: () => string | undefined;
  readonly now: () => number;
  readonly monotonicNow: () => number;
}

/** How long the test read may take, and how long its result is used, in milliseconds. */
const readMsMax = 1_000;

/** Checks whether a broker answers queries. It may do so while it refuses reports, as when its store is full. */
export class ReadReadiness {
  readonly #deps: ReadReadinessDeps;
  /** Anyone may ask for the readiness, so requests share a test read. */
  #last: { readonly atMs: number; readonly problem: Promise<string | undefined> } | undefined;

  constructor(deps: ReadReadinessDeps) {
    this.#deps = deps;
  }

  /** Returns why the broker cannot answer queries, or undefined if it can. */
  async problem(): Promise<string | undefined> {
    const { state, isReady, isImpaired } = await this.#deps.lifecycle.health();
    if (isReady) return undefined;
    if (state === "starting" || state === "draining") return state;
    if (isImpaired) return "this broker is impaired";
    const atMs = this.#deps.monotonicNow();
    if (this.#last === undefined || atMs - this.#last.atMs >= readMsMax)
      this.#last = { atMs, problem: this.#readProblem() };
    return this.#deps.accessProblem() ?? (await this.#last.problem);
  }

  async #readProblem(): Promise<string | undefined> {
    const failure = await Promise.race([
      this.#read().catch((error: unknown) => (error instanceof Error ? error.message : String(error))),
      // A disk that hangs ignores the signal of the read.
      delay(readMsMax, `no response within ${readMsMax} ms`, { ref: false }),
    ]);
    return failure === undefined ? undefined : `the store cannot be read: ${failure}`;
  }

  async #read(): Promise<undefined> {
    const { source, hostId, now } = this.#deps;
    const atMs = Math.floor(now());
    const selector = {
      hostIds: [hostId],
      range: { startMs: atMs, endMs: atMs },
      signal: AbortSignal.timeout(readMsMax),
    };
    for await (const _ of source.view().select(selector)) break;
    return undefined;
  }
}
