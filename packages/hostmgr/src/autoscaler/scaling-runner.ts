import { assertOptionNames, type Clock, type Timer } from "@mon/base/internal";
import { answerWithin } from "./answer-within.ts";
import { type BrokerProvider, type BrokerRequest, ProviderError } from "./broker-provider.ts";
import {
  defaultScalingActionOptions,
  isOver,
  type ScalingAction,
  type ScalingActionOptions,
  type ScalingWorld,
  stepOf,
} from "./scaling-action.ts";

/** The members of the cluster, and the changes that scaling needs. */
export interface ScalingMembers {
  /** Returns a member's state from this broker's copy of the replicated state. */
  of(nodeId: string): Pick<ScalingWorld, "member" | "isHandingOver">;
  /** Asks a member to hand over its data and leave. Idempotent. */
  leave(nodeId: string, options: { readonly signal: AbortSignal }): Promise<void>;
  /** Returns a leaving member to the ring. */
  return(nodeId: string, options: { readonly signal: AbortSignal }): Promise<void>;
  /** Removes a member that owns no part of the ring, after its broker was deleted. */
  forget(nodeId: string, options: { readonly signal: AbortSignal }): Promise<void>;
}

export interface ScalingRunnerDeps {
  readonly clock: Clock;
  readonly provider: BrokerProvider;
  readonly members: ScalingMembers;
  /** Returns all actions from this broker's copy of the replicated state. */
  readonly actions: () => Iterable<ScalingAction>;
  /** Replicates an action's next state. Resolves once it is applied on this broker, and rejects if the outcome is unknown. */
  readonly propose: (action: ScalingAction, options: { readonly signal: AbortSignal }) => Promise<void>;
  /** Called when an action fails; the runner tries again. Must not throw. */
  readonly onFault?: (action: ScalingAction, error: unknown) => void;
}

export interface ScalingRunnerOptions extends ScalingActionOptions {
  /** The pause between rounds. Default 5,000 ms. */
  readonly pauseMs: number;
  /** The timeout of calls to the provider and the cluster. Default 30,000 ms. */
  readonly callTimeoutMs: number;
  /** The number of actions that are processed concurrently. Default 4. */
  readonly concurrency: number;
}

export const defaultScalingRunnerOptions: ScalingRunnerOptions = Object.freeze({
  ...defaultScalingActionOptions,
  pauseMs: 5_000,
  callTimeoutMs: 30_000,
  concurrency: 4,
});

/** The delay of the next round after the provider reports a change. It lets one round handle several changes. */
const changesMs = 250;

/**
 * Carries out scaling actions on the leader. It has no state of its own: the next step follows from the replicated actions and
 * the current situation, so the next leader continues the work.
 *
 *     created ──start──▶ running ──stop──▶ stopped
 *
 * Create one for each term, and start it after all entries of earlier terms are applied, since those may have advanced an action.
 */
export class ScalingRunner {
  readonly #deps: ScalingRunnerDeps;
  #options: ScalingRunnerOptions;
  readonly #stopped = new AbortController();
  #round: Promise<void> | undefined;
  #pause: Timer | undefined;
  /** Whether the provider has reported a change since the start of the last round. */
  #isChanged = false;
  #watch: Promise<void> | undefined;

  constructor(deps: ScalingRunnerDeps, options: Partial<ScalingRunnerOptions> = {}) {
    this.#deps = deps;
    this.#options = resolveOptions(options);
  }

  /** Replaces the options. Running actions continue, with the new timeouts. */
  configure(options: Partial<ScalingRunnerOptions>): void {
    const { pauseMs } = this.#options;
    this.#options = resolveOptions(options);
    if (this.#options.pauseMs !== pauseMs) this.#reschedule();
  }

  /** Idempotent. */
  start(): void {
    if (this.#round !== undefined || this.#stopped.signal.aborted) return;
    this.#begin();
    this.#watch = this.#deps.provider.watch?.(() => this.hurry(), { signal: this.#stopped.signal });
  }

  /** Cancels running calls, and waits for them. Idempotent. */
  async stop(): Promise<void> {
    this.#stopped.abort(new Error("the runner was stopped"));
    this.#pause?.cancel();
    await Promise.all([this.#round, this.#watch]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #begin(): void {
    this.#pause = undefined;
    this.#isChanged = false;
    this.#round = this.#advanceAll().then(() => this.#schedule());
  }

  #schedule(): void {
    if (this.#stopped.signal.aborted) return;
    const pauseMs = this.#isChanged ? changesMs : this.#options.pauseMs;
    this.#pause = this.#deps.clock.setTimeout(() => this.#begin(), pauseMs);
  }

  /** Starts the next round soon. */
  hurry(): void {
    if (this.#isChanged) return;
    this.#isChanged = true;
    this.#reschedule();
  }

  #reschedule(): void {
    // A running round schedules the next one itself.
    if (this.#pause === undefined) return;
    this.#pause.cancel();
    this.#schedule();
  }

  async #advanceAll(): Promise<void> {
    // All workers share this iterator.
    const open = [...this.#deps.actions()].filter((action) => !isOver(action)).values();
    const work = async (): Promise<void> => {
      for (const action of open) await this.#advance(action);
    };
    await Promise.all(Array.from({ length: this.#options.concurrency }, work));
  }

  /** Performs the steps of an action until it has to wait. */
  async #advance(begun: ScalingAction): Promise<void> {
    const { clock, provider, members, propose, onFault } = this.#deps;
    let action = begun;
    try {
      let world = await this.#look(action);
      for (;;) {
        const step = stepOf(action, world, clock.now(), this.#options);
        switch (step.do) {
          case "commit": {
            const next = step.action;
            await this.#within((options) => propose(next, options));
            action = next;
            world = await this.#look(action);
            break;
          }
          case "create": {
            const refusal = await this.#create(requestOf(action));
            if (refusal === undefined) return;
            world = { ...world, instance: "failed", failure: refusal.message };
            break;
          }
          case "delete":
            return await this.#within((options) => provider.delete(requestOf(action), options));
          case "leave":
            return await this.#within((options) => members.leave(action.nodeId, options));
          case "return":
            return await this.#within((options) => members.return(action.nodeId, options));
          case "forget":
            await this.#within((options) => members.forget(action.nodeId, options));
            world = await this.#look(action);
            break;
          case "wait":
            return;
          default:
            step satisfies never;
        }
      }
    } catch (error) {
      if (!this.#stopped.signal.aborted) onFault?.(action, error);
    }
  }

  async #look({ nodeId }: ScalingAction): Promise<ScalingWorld> {
    let instance: ScalingWorld["instance"];
    try {
      instance = await this.#within((options) => this.#deps.provider.look(nodeId, options));
    } catch {
      // `stepOf` handles a provider that does not answer.
      this.#stopped.signal.throwIfAborted();
      instance = "unknown";
    }
    return { instance, ...this.#deps.members.of(nodeId) };
  }

  /** @returns the error if the provider refuses permanently */
  async #create(request: BrokerRequest): Promise<ProviderError | undefined> {
    try {
      await this.#within((options) => this.#deps.provider.create(request, options));
      return undefined;
    } catch (error) {
      if (error instanceof ProviderError && error.code === "PROVIDER_REFUSED") return error;
      throw error;
    }
  }

  #within<T>(call: (options: { readonly signal: AbortSignal }) => Promise<T>): Promise<T> {
    const { callTimeoutMs: timeoutMs } = this.#options;
    return answerWithin({ timeoutMs, clock: this.#deps.clock, signal: this.#stopped.signal }, call);
  }
}

/** Each attempt has its own key: a service that remembers keys would ignore a second attempt with the same one. */
function requestOf({ nodeId, key, attempts }: ScalingAction): BrokerRequest {
  return { nodeId, key: `${key}-${attempts}` };
}

function resolveOptions(options: Partial<ScalingRunnerOptions>): ScalingRunnerOptions {
  assertOptionNames("ScalingRunner", options, Object.keys(defaultScalingRunnerOptions));
  return { ...defaultScalingRunnerOptions, ...options };
}
