import { type Fragment, fragmentFromSamples, type HostRuns, StoreError } from "@mon/store";
import { allTime } from "@mon/store/internal";
import { onTestFinished } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { until } from "../../../../tools/harness/until.ts";
import { type BinaryCommand, BinaryCommands } from "../../src/engine/binary-commands.ts";
import { RedisEngineStore, type RedisEngineStoreDeps } from "../../src/engine/redis-engine-store.ts";

export const t0 = 1_767_225_600_000;
export const keptMs = 120_000;

const processes = new WeakMap<BinaryCommands, EngineProcess>();
let starting: EngineProcess | undefined;

for (const method of ["send", "sendToKnown", "sendUnlessSplit", "read", "readUnlessSplit"] as const) {
  const original: (tag: string, command: BinaryCommand) => Promise<unknown> =
    BinaryCommands.prototype[method];
  async function held(this: BinaryCommands, ...args: Parameters<typeof original>): Promise<unknown> {
    if (starting !== undefined && !processes.has(this)) processes.set(this, starting);
    const pause = processes.get(this)?.pass(method.startsWith("send") && args[0]);
    if (pause !== undefined) await pause;
    const cut = ["send", "sendToKnown"].includes(method) ? processes.get(this)?.takeCut(args[0]) : undefined;
    if (cut === undefined) return await original.apply(this, args);
    if (cut.isExecuted) await original.apply(this, args);
    throw new StoreError("STORE_UNAVAILABLE", "the link was cut");
  }
  Object.assign(BinaryCommands.prototype, { [method]: held });
}

/** A store that a test can pause and kill like a process, by holding back or failing its commands. Start one at a time. */
export class EngineProcess {
  readonly store: RedisEngineStore;
  /** The messages that it has logged as warnings. */
  readonly warnings: string[] = [];
  isDead = false;
  #diesAt: ((tag: string) => boolean) | undefined;
  #cut: { readonly test: (tag: string) => boolean; readonly isExecuted: boolean } | undefined;
  #pause: PromiseWithResolvers<void> | undefined;

  private constructor(deps: RedisEngineStoreDeps) {
    this.store = new RedisEngineStore({
      logger: {
        info: () => {},
        warn: (facts, message) => this.warnings.push(`${message}: ${causeOf(facts)}`),
      },
      ...deps,
      options: { reopenDelayMsMin: 1, reopenDelayMsMax: 20, cacheBytes: 0, ...deps.options },
      times: { followMs: 10, silentMs: 300, keptMs, ...deps.times },
    });
  }

  /** Opens a store until the test ends. */
  static async start(deps: RedisEngineStoreDeps): Promise<EngineProcess> {
    const process = new EngineProcess(deps);
    onTestFinished(() => process.kill());
    starting = process;
    await process.store.open().finally(() => {
      starting = undefined;
    });
    return process;
  }

  /** @param tag - of a command that writes */
  pass(tag: string | false): Promise<void> | undefined {
    if (tag !== false && this.#diesAt?.(tag)) this.isDead = true;
    if (this.isDead) throw new StoreError("STORE_UNAVAILABLE", "the process is dead");
    return this.#pause?.promise.then(() => this.pass(false));
  }

  /** Dies instead of the first write that passes a test. */
  dieAt(test: (tag: string) => boolean): void {
    this.#diesAt = test;
  }

  /** Fails the first write that passes a test, before or after the server has executed it. */
  cutAt(test: (tag: string) => boolean, isExecuted: boolean): void {
    this.#cut = { test, isExecuted };
  }

  takeCut(tag: string): { readonly isExecuted: boolean } | undefined {
    const cut = this.#cut;
    if (!cut?.test(tag)) return undefined;
    this.#cut = undefined;
    return cut;
  }

  async kill(): Promise<void> {
    this.isDead = true;
    this.resume();
    await this.store.close();
  }

  pause(): void {
    this.#pause = Promise.withResolvers();
  }

  resume(): void {
    this.#pause?.resolve();
    this.#pause = undefined;
  }

  async write(fragment: Fragment): Promise<string> {
    return (await this.store.write([fragment]))[0]!.status;
  }

  async writeAgain(fragment: Fragment): Promise<void> {
    await until("the write to be stored", async () => (await this.write(fragment)) === "stored");
  }

  /** Returns the values of all samples. */
  read(): Promise<Content> {
    return whenAvailable(() => contentOf(this.store.select({ range: allTime })));
  }
}

function causeOf({ error }: { error?: unknown }): string {
  return error instanceof Error ? error.message : "";
}

/** Repeats a call while the store is being opened again. */
export async function whenAvailable<T>(call: () => Promise<T>, withinMs = 20_000): Promise<T> {
  let outcome: { result: T } | { error: unknown } | undefined;
  const isDone = async (): Promise<boolean> => {
    outcome = await call().then(
      (result) => ({ result }),
      (error: unknown) => ({ error }),
    );
    return !(
      "error" in outcome &&
      outcome.error instanceof StoreError &&
      outcome.error.code === "STORE_UNAVAILABLE"
    );
  };
  await until("the store to be available", isDone, withinMs).catch(() => {});
  if ("error" in outcome!) throw outcome.error;
  return outcome!.result;
}

export function report(second: number, value: number = second): Fragment {
  return fragmentFromSamples("h", t0 + 1_000 * second, [{ name: "a", labels: [], value, kind: 1, flags: 0 }]);
}

interface Content {
  readonly values: number[];
  readonly isPartial: boolean;
}

export async function contentOf(hosts: AsyncIterable<HostRuns>): Promise<Content> {
  const all = await collect(hosts);
  return {
    values: all.flatMap(({ runs }) => runs.flatMap(({ values }) => [...values])).sort((a, b) => a - b),
    isPartial: all.some(({ missing }) => missing.length > 0),
  };
}
