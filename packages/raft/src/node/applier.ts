import type { Application } from "../core/ready.ts";
import type { Engine } from "./engine.ts";
import type { Results, StateMachine } from "./state-machine.ts";

/** Called with the results after a batch of entries or a snapshot has been applied. */
export type OnApplied<Result> = (application: Application, results: Results<Result>) => void;

/** Applies entries and snapshots to the state machine, one after the other. */
export class Applier<Result> {
  readonly #engine: Engine;
  readonly #machine: StateMachine<Result>;
  readonly #onApplied: OnApplied<Result>;
  /** The next batch or snapshot, which waits until the state machine is free. */
  #waiting: Application | undefined;
  /** Whether work is being applied. Meanwhile the state machine may be ahead of the core's applied index. */
  #applying = false;

  constructor(engine: Engine, machine: StateMachine<Result>, onApplied: OnApplied<Result>) {
    this.#engine = engine;
    this.#machine = machine;
    this.#onApplied = onApplied;
  }

  /** Whether nothing is running or waiting, so that the state machine is at the index that the core knows. */
  get idle(): boolean {
    return !this.#machine.busy && !this.#applying && this.#waiting === undefined;
  }

  /** Queues the next batch or snapshot. The core does not hand out another until this one has been applied. */
  take(application: Application): void {
    this.#waiting = application;
  }

  /** Starts the next application, if the state machine is free. */
  continue(): void {
    const application = this.#waiting;
    if (application === undefined || this.#machine.busy) {
      return;
    }
    this.#waiting = undefined;
    this.#applying = true;
    const engine = this.#engine;
    const { clock } = engine.deps;
    const startedAt = clock.now();
    engine.run(async () => {
      const results = await this.#machine.run(application);
      engine.metrics.applyMsMax = Math.max(engine.metrics.applyMsMax, clock.now() - startedAt);
      engine.input(() => {
        this.#applying = false;
        engine.raw.applied(application.index);
        this.#onApplied(application, results);
      });
    });
  }
}
