import type { Clock, Timer } from "@mon/base/internal";
import type { PlainReport } from "@mon/intake";
import { addCounters, addGauges, type Logger } from "@mon/runtime";
import type { Registry } from "prom-client";
import { canarySeries, type ShardPredicate } from "./canary-series.ts";

type Problems = readonly { readonly message: string }[];

/** The dependencies of a {@link Canary}. */
export interface CanaryDeps {
  readonly brokerId: string;
  readonly submit: (reports: readonly PlainReport[]) => Promise<Record<"refusals" | "rejections", Problems>>;
  /** Evaluates a PromQL expression on the series of one host. */
  readonly query: (
    hostId: string,
    expression: string,
    atMs: number,
  ) => Promise<{ readonly samples: readonly { value: number }[]; readonly missing: readonly string[] }>;
  /** Returns the current shards of the store, each of which gets a sample. By default there is one. */
  readonly shards?: () => readonly ShardPredicate[];
  /** Returns a number that changes with every delete, or undefined while one is in progress. */
  readonly deleteGeneration: () => number | undefined;
  readonly intervalMs: () => number;
  readonly clock: Clock;
  readonly logger: Pick<Logger, "info" | "warn">;
}

/** The steps of a check. `verify` fails if a complete response lacks an acknowledged sample, or has another value. */
const steps = ["write", "query", "verify"] as const;
type Step = (typeof steps)[number];

/** An acknowledged sample, with the delete generation from before its write. */
interface WrittenSample {
  readonly hostId: string;
  readonly atMs: number;
  readonly generation: number | undefined;
}

const metricName = "mon_canary_timestamp_seconds";
/** The number of earlier samples that each check reads. */
const earlierMax = 5;
/** Older samples are not expected. This is half of the shortest retention that can be configured. */
const ageMsMax = 1_800_000;

/** Checks a broker from end to end: it writes a sample through the intake, and reads it and a few earlier ones back through PromQL. */
export class Canary {
  readonly #deps: CanaryDeps;
  readonly #checks: Record<Step | "ok", number> = { ok: 0, write: 0, query: 0, verify: 0 };
  /** The acknowledged samples of each check, newest first. */
  #written: readonly (readonly WrittenSample[])[] = [];
  /** The step of the check in progress. */
  #step: Step | undefined;
  /** The number of consecutive failed checks, and the step at which the last one failed. */
  #failing: { readonly count: number; readonly step: Step } | undefined;
  #timer: Timer | undefined;

  constructor(deps: CanaryDeps) {
    this.#deps = deps;
  }

  /** Runs a check after each interval. */
  start(): void {
    const { clock, intervalMs } = this.#deps;
    this.#timer = clock.setTimeout(() => {
      this.start();
      void this.#check();
    }, intervalMs());
  }

  /** Stops at once. The result of a check in progress is ignored. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  addTo(registry: Registry): void {
    addCounters(
      registry,
      {
        name: "mon_canary_checks_total",
        help: "Checks that write a sample and read it back, by result: ok, or the step that failed.",
        labelNames: ["result"],
      },
      () => Object.entries(this.#checks).map(([result, count]) => [{ result }, count] as const),
    );
    addGauges(
      registry,
      {
        name: "mon_canary_consecutive_failures",
        help: "Canary checks since the last successful one, under the step that failed last.",
        labelNames: ["step"],
      },
      () => steps.map((step) => [{ step }, this.#failing?.step === step ? this.#failing.count : 0] as const),
    );
  }

  async #check(): Promise<void> {
    if (this.#step !== undefined) {
      this.#failed(this.#step, "the previous check has not finished");
      return;
    }
    this.#step = "write";
    try {
      await this.#write();
      this.#step = "query";
      const mismatch = await this.#findMismatch();
      if (mismatch === undefined) this.#succeeded();
      else this.#failed("verify", mismatch);
    } catch (error) {
      this.#failed(this.#step, error instanceof Error ? error.message : String(error));
    } finally {
      this.#step = undefined;
    }
  }

  async #write(): Promise<void> {
    const { brokerId, submit, shards, deleteGeneration, clock } = this.#deps;
    const atMs = Math.floor(clock.now());
    const generation = deleteGeneration();
    const series = canarySeries(brokerId, shards?.() ?? []);
    const outcome = await submit(
      series.map(({ hostId, labels }) => ({
        hostId,
        timestampMs: atMs,
        samples: [{ name: metricName, labels, value: atMs / 1_000 }],
      })),
    );
    const [problem] = [...outcome.refusals, ...outcome.rejections];
    if (problem !== undefined) throw new Error(problem.message);
    const earlier = this.#written.filter(([first]) => first!.atMs < atMs && atMs - first!.atMs <= ageMsMax);
    this.#written = [
      series.map(({ hostId }) => ({ hostId, atMs, generation })),
      ...earlier.slice(0, earlierMax),
    ];
  }

  /**
   * Returns the newest sample of every shard, and the earlier ones of a single shard, so that each further shard costs one query.
   * The next shard's turn comes only after a successful check, so a loss fails consecutive checks.
   */
  #samplesToRead(): WrittenSample[] {
    const [newest = [], ...earlier] = this.#written;
    return [...newest, ...earlier.map((samples) => samples[this.#checks.ok % samples.length]!)];
  }

  /** Describes the newest sample that is lost or wrong, if any. @throws if a query fails, or cannot read all data */
  async #findMismatch(): Promise<string | undefined> {
    const { brokerId, query, deleteGeneration } = this.#deps;
    // A range selector reads the stored samples, while an instant selector may use the index of latest values.
    const expression = `last_over_time(${metricName}{instance="${brokerId}"}[1s])`;
    for (const { hostId, atMs, generation } of this.#samplesToRead()) {
      const { samples, missing } = await query(hostId, expression, atMs);
      const values = samples.map(({ value }) => value);
      if (values.length === 1 && values[0] === atMs / 1_000) continue;
      if (missing.length > 0) throw new Error(missing.join("; "));
      const sample = `the sample of ${new Date(atMs).toISOString()}`;
      if (values.length > 0) return `expected ${sample} to be ${atMs / 1_000}, got ${values.join(", ")}`;
      const mayBeDeleted = generation === undefined || generation !== deleteGeneration();
      if (!mayBeDeleted) return `${sample} was acknowledged, and is missing`;
    }
    return undefined;
  }

  #succeeded(): void {
    if (this.#failing !== undefined) this.#deps.logger.info("the canary check succeeds again");
    this.#checks.ok++;
    this.#failing = undefined;
  }

  #failed(step: Step, reason: string): void {
    if (this.#timer === undefined) return;
    if (this.#failing?.step !== step) this.#deps.logger.warn({ step, reason }, "the canary check failed");
    this.#checks[step]++;
    this.#failing = { count: (this.#failing?.count ?? 0) + 1, step };
  }
}
