import { EventEmitter } from "node:events";
import {
  type CheckInput,
  CheckScheduler,
  HostRegistry,
  type HostState,
  outcomeOf,
  resolveCheck,
} from "@mon/hostmgr/hosts";
import { systemClock as clock, createNodeProbes } from "@mon/hostmgr-node";

/** Runs the checks of some hosts, and emits an event when the state of a host changes. */
export class Watcher extends EventEmitter<{ changed: [hostId: string, state: HostState] }> {
  // One failure makes a host suspect, and the second in a row makes it down.
  readonly #registry = new HostRegistry({ failures: 2, successes: 1 });
  readonly #probes;
  readonly #scheduler = new CheckScheduler({
    clock,
    checked: (hostId, result) => {
      this.#registry.checked(hostId, result);
      for (const { key, to } of this.#registry.judge(clock.now())) this.emit("changed", key, to);
    },
  });

  /** @param ranges - the networks that checks may connect to */
  constructor(ranges: readonly string[]) {
    super();
    this.#probes = createNodeProbes({ ranges });
  }

  watch(hostId: string, inputs: readonly CheckInput[]): void {
    const checks = inputs.map((input) => resolveCheck(input));
    this.#registry.see({ source: "file", hostId, atMs: clock.now() });
    this.#scheduler.set(
      hostId,
      checks.map((check) => ({
        ...check,
        run: (signal) => outcomeOf(check, this.#probes, signal, () => performance.now()),
      })),
    );
  }

  start(): void {
    this.#scheduler.start();
  }

  async stop(): Promise<void> {
    await this.#scheduler.stop();
  }
}
