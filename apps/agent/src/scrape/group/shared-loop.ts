import type { Clock } from "@mon/base/internal";
import type { Target } from "@mon/prometheus-config";
import type { Loop, ScrapeLoopDeps } from "../scrape-loop.ts";
import { refusedScrape, type ScrapeResult, type TargetScraper } from "../target-scraper.ts";
import { pause } from "./pause.ts";
import type { Reachability } from "./reachability.ts";
import type { Share } from "./share.ts";

type Scraping = Pick<TargetScraper, "target" | "rejection" | "scrape" | "end" | "close">;

/** The dependencies of a {@link SharedLoop}. */
export interface SharedLoopDeps<Scraper> extends Pick<ScrapeLoopDeps, "onResult" | "claims"> {
  readonly share: Share;
  readonly reachability: Pick<Reachability, "noteScrape">;
  readonly clock: Clock;
  readonly createScraper: (target: Target, previous: Scraper | undefined) => Scraper;
}

/** The agents of a group change their external labels within this time, and learn their new shares. It is shorter than a hand-over. */
export const labelChangeMs = 4_000;
/** How long a stopping agent waits for a running scrape, which no other agent repeats. */
const drainMs = 10_000;
/** A stopping agent writes its stale markers early, but brokers reject those that are far in the future. */
const aheadMsMax = 300_000;

/**
 * Scrapes a target of a scrape group whenever it is in the agent's share. Samples and stale markers have the timestamps of a grid that
 * all agents derive from the target's id. Stores keep one sample for each timestamp, and prefer a number to a stale marker.
 */
export class SharedLoop<Scraper extends Scraping> implements Loop {
  sharedId: string;
  target: Target;
  last: ScrapeResult | undefined;
  readonly #deps: SharedLoopDeps<Scraper>;
  readonly #aborted = new AbortController();
  /** Ends the current pause. */
  #wake = new AbortController();
  #scraper: Scraper | undefined;
  #running: Promise<void> | undefined;
  /** The id from before the external labels changed, and the time until which its owner scrapes the target. */
  #former: { readonly id: string; readonly untilMs: number } | undefined;
  #isRefused = false;
  #isRemoved = false;
  #isStopping = false;

  constructor(sharedId: string, target: Target, deps: SharedLoopDeps<Scraper>) {
    this.sharedId = sharedId;
    this.target = target;
    this.#deps = deps;
  }

  get rejection(): Scraping["rejection"] {
    return this.#scraper?.rejection;
  }

  update(target: Target, sharedId: string = this.sharedId): void {
    if (sharedId !== this.sharedId)
      this.#former = { id: this.sharedId, untilMs: this.#deps.clock.now() + labelChangeMs };
    this.sharedId = sharedId;
    if (target.intervalMs !== this.target.intervalMs) {
      this.#wake.abort();
      this.#wake = new AbortController();
    }
    this.target = target;
  }

  /** Starts the loop. The grid decides when it scrapes. */
  schedule(): void {
    this.#running ??= this.#run();
  }

  async scrape(timestampMs?: number): Promise<void> {
    const { createScraper, onResult, reachability, claims } = this.#deps;
    const { target } = this;
    const refusal = claims && (await claims.refusalOf(target));
    this.#isRefused = refusal !== undefined;
    if (refusal !== undefined) {
      const [previous, result] = [this.last, refusedScrape(refusal)];
      this.#release();
      onResult(target, result, previous);
      this.last = result;
      return;
    }
    const former = claims && this.#scraper === undefined ? await claims.formerTargets(target) : [];
    if (this.#scraper?.target !== target) this.#scraper = createScraper(target, this.#scraper);
    const result = await this.#scraper.scrape(this.#aborted.signal, timestampMs, former);
    if (result === undefined) return;
    reachability.noteScrape(this.sharedId, result.isUnreachable, result.durationSeconds * 1_000);
    onResult(target, result, this.last);
    this.last = result;
  }

  /** A removed target ends at the first point of the grid after its hand-over. A shutdown cuts that wait short. */
  async stop(cause: "removed" | "shutdown"): Promise<void> {
    const { share, clock } = this.#deps;
    if (cause === "removed" && !share.isForbidden(this.sharedId)) {
      this.#isRemoved = true;
      return await this.#running;
    }
    this.#isStopping = true;
    this.#wake.abort();
    const deadline = clock.setTimeout(() => this.#aborted.abort(), drainMs);
    await this.#running;
    deadline.cancel();
  }

  async #run(): Promise<void> {
    const { share, clock, createScraper } = this.#deps;
    let pointMs = clock.now();
    while (true) {
      pointMs = await this.#pointAfter(pointMs);
      if (this.#isStopping || (this.#isRemoved && !share.isHandingOver(this.sharedId))) break;
      await this.#visit(pointMs);
    }
    if (!this.#isRemoved || this.#isRefused) return this.#release();
    // If another agent still scrapes the target, its samples should arrive before the markers that they replace.
    await pause(clock, Math.min(this.target.timeoutMs, this.target.intervalMs / 2), this.#wake.signal);
    // An agent on standby ends `up`, too, because the owner may have died.
    (this.#scraper ?? createScraper(this.target, undefined)).end(Math.min(pointMs, clock.now() + aheadMsMax));
  }

  async #visit(pointMs: number): Promise<void> {
    const { share, clock } = this.#deps;
    const former = this.#former;
    // The first agent to change its labels is briefly the only one with the new id, while another still scrapes the target.
    const isChanging = former !== undefined && clock.now() < former.untilMs;
    if (!isChanging) this.#former = undefined;
    if (share.has(isChanging ? former.id : this.sharedId)) return await this.scrape(pointMs);
    const scraper = this.#scraper;
    if (former !== undefined && scraper?.target.externalLabels !== this.target.externalLabels)
      scraper?.end(pointMs);
    this.#release();
  }

  /** Waits for the next point of the grid, or for a shutdown. If several points have passed, it returns the latest at once. */
  async #pointAfter(previousMs: number): Promise<number> {
    const { clock } = this.#deps;
    let afterMs = previousMs;
    while (true) {
      const nowMs = clock.now();
      const { intervalMs } = this.target;
      const latestMs = gridPointAt(this.sharedId, intervalMs, nowMs);
      if (latestMs > afterMs) return latestMs;
      if (this.#isStopping) return latestMs + intervalMs;
      await pause(clock, latestMs + intervalMs - nowMs, this.#wake.signal);
      // This also follows a clock that was set back. A new interval has a new grid, whose past points are skipped.
      afterMs = intervalMs === this.target.intervalMs ? nowMs : clock.now();
    }
  }

  /** Frees the series and the connection, without stale markers. */
  #release(): void {
    this.#scraper?.close();
    this.#scraper = this.last = undefined;
  }
}

/** Returns the latest point of a target's grid that is not after a time. All releases must derive the same grid. */
function gridPointAt(sharedId: string, intervalMs: number, timeMs: number): number {
  // Scrapes start together in slots. The agent then wakes up less often, and their reports share a batch.
  const slotMs = intervalMs < 10_000 ? 250 : 1_000;
  const position = Number.parseInt(sharedId.slice(-8), 16) % intervalMs;
  const offsetMs = position - (position % slotMs);
  return Math.floor((timeMs - offsetMs) / intervalMs) * intervalMs + offsetMs;
}
