import type { Entry } from "@mon/raft";
import { settle, VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { MemoryProvider } from "../../src/autoscaler/memory-provider.ts";
import type { KnownBrokers } from "../../src/autoscaler/orphans.ts";
import { isOver, type ScalingAction, type ScalingWorld } from "../../src/autoscaler/scaling-action.ts";
import {
  type BrokerProvider,
  encodeScalingCommand,
  type ScalingCommand,
  ScalingFsm,
  type ScalingMembers,
} from "../../src/scaling.ts";

/** A command as a log holds it. */
export function entryOf(command: ScalingCommand): Entry {
  return { index: 1, term: 1, type: "command", data: encodeScalingCommand(command), timestampMs: 0 };
}

/** What a leader works with. */
export interface TestLead {
  readonly clock: VirtualClock;
  readonly provider: BrokerProvider;
  readonly members: ScalingMembers;
  readonly propose: (command: ScalingCommand) => Promise<void>;
  readonly isDead: () => boolean;
}

/** A fake cluster of three, whose members follow their processes, with its replicated state. */
export class ScaledTestCluster {
  readonly clock: VirtualClock = new VirtualClock(0);
  readonly provider: MemoryProvider = new MemoryProvider(["b1", "b2", "b3"]);
  readonly fsm: ScalingFsm = new ScalingFsm();
  readonly #members = new Map<string, ScalingWorld["member"]>([
    ["b1", "active"],
    ["b2", "active"],
    ["b3", "active"],
  ]);
  /** The brokers that the provider has started. A requested broker does not exist immediately. */
  readonly #begun = new Set(["b1", "b2", "b3"]);
  /** Things that leaders have done or asked for. */
  steps = 0;

  /** @param actions - under way already */
  constructor(...actions: ScalingAction[]) {
    if (actions.length === 0) return;
    const decision = { atMs: 0, current: 0, desired: 9, wanted: 9, proposals: [], reasons: [] };
    this.apply({ kind: "decide", revision: 0, decision, actions });
  }

  get actions(): readonly ScalingAction[] {
    return this.fsm.state.actions;
  }

  /** Where its brokers are known. */
  get known(): KnownBrokers {
    const { provider, actions } = this;
    return { provider, actions, members: this.lead().members };
  }

  get isDone(): boolean {
    return this.actions.every(isOver);
  }

  get active(): string[] {
    return [...this.#members].filter(([, member]) => member === "active").map(([nodeId]) => nodeId);
  }

  apply(command: ScalingCommand): void {
    const [outcome] = this.fsm.apply([entryOf(command)]);
    if (!outcome!.ok) throw new Error(outcome!.reason);
  }

  /** Advances the cluster: started brokers join, and leaving ones hand over their data. */
  async pass(): Promise<void> {
    const there = await this.provider.list({ signal: new AbortController().signal });
    for (const nodeId of there) {
      this.#begun.add(nodeId);
      const member = this.#members.get(nodeId);
      if (member === undefined) this.#members.set(nodeId, "joining");
      else if (member === "joining") this.#members.set(nodeId, "active");
      else if (member === "leaving") this.#members.set(nodeId, "left");
    }
  }

  /**
   * @param fate - called before and after each step of a leader; if it returns true, the leader dies and gets no more responses
   */
  lead(fate: () => boolean = () => false): TestLead {
    let isDead = false;
    const never = new Promise<never>(() => {});
    const step = async <T>(run: () => T | Promise<T>): Promise<T> => {
      isDead ||= fate();
      if (isDead) return never;
      this.steps++;
      const result = await run();
      isDead ||= fate();
      return isDead ? never : result;
    };
    const { clock, provider } = this;
    return {
      clock,
      provider: {
        create: (request, options) => step(() => provider.create(request, options)),
        delete: (request, options) => step(() => provider.delete(request, options)),
        look: (nodeId, options) =>
          step(() => (this.#begun.has(nodeId) ? provider.look(nodeId, options) : "absent")),
        list: (options) => provider.list(options),
      },
      members: {
        of: (nodeId) => ({ member: this.#members.get(nodeId), isHandingOver: false }),
        leave: (nodeId) =>
          step(() => {
            if (this.#members.get(nodeId) === "active") this.#members.set(nodeId, "leaving");
          }),
        return: (nodeId) => step(() => void this.#members.set(nodeId, "active")),
        forget: (nodeId) => step(() => void this.#members.delete(nodeId)),
      },
      propose: (command) => step(() => this.apply(command)),
      isDead: () => isDead,
    };
  }

  /**
   * Runs leaders one after the other, until all is done.
   *
   * @param deaths - for each leader, the number of calls of `fate` after which it dies
   * @param begin - makes what a leader runs
   */
  async outlive(
    deaths: readonly number[],
    begin: (lead: TestLead) => { start(): void; stop(): Promise<void> },
    isDone = (): boolean => this.isDone,
  ): Promise<void> {
    const left = [...deaths];
    for (let leaders = 0; !isDone() && leaders <= deaths.length; leaders++) {
      let chances = left.shift() ?? Number.POSITIVE_INFINITY;
      const lead = this.lead(() => chances-- <= 0);
      const leader = begin(lead);
      leader.start();
      await settle();
      for (let rounds = 0; !lead.isDead() && !isDone() && rounds < 200; rounds++) {
        await this.pass();
        await this.clock.advance(5_000);
      }
      // Dead brokers are not waited for.
      void leader.stop();
    }
  }
}
