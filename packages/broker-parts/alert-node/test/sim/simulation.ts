import { fingerprintOf } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import { vi } from "vitest";
import { startMs } from "../support/start-time.ts";
import {
  type Fault,
  hosts,
  intervalMs,
  leadMs,
  rules,
  type Scenario,
  type Setup,
  setups,
} from "./scenario.ts";
import { type Message, SimulatedCluster } from "./simulated-cluster.ts";

/** What happened in one run. Times are those of the simulated clock. */
export interface History {
  readonly messages: readonly Message[];
  /** The messages of a broker that never fails, and that gets each sample at once. */
  readonly oracle: readonly Message[];
  /** The seconds in which samples could not be stored or the brokers could wait for a backlog. */
  readonly held: readonly number[];
  /** The seconds in which all results were partial, although samples could be stored. */
  readonly partial: readonly number[];
  /** The seconds in which a broker died, or could not reach another one that was running. */
  readonly split: readonly number[];
  /** The seconds from the end of the last process until rules were evaluated again. */
  readonly blank: readonly number[];
  /** The seconds in which the last process ended. */
  readonly ended: readonly number[];
  readonly endMs: number;
}

/** The limit of the wait for a backlog, as the manual states it. */
const waitMsMax = 30_000 + 4 * intervalMs;

/** Plays a scenario in a cluster and in its oracle, second by second. It needs Vitest's fake timers. */
export class Simulation {
  readonly #scenario: Scenario;
  readonly #cluster: SimulatedCluster;
  /** Its group interval is shorter, so that it also sends a state that lasts for only one evaluation. */
  readonly #oracle = new SimulatedCluster(setups["one broker"], intervalMs - 2_000);
  readonly #seconds: Record<"blank" | "ended" | "held" | "partial" | "split", number[]> = {
    blank: [],
    ended: [],
    held: [],
    partial: [],
    split: [],
  };
  readonly #backlogs = hosts.map((): [atMs: number, level: number][] => []);
  #outage = { sinceMs: 0, untilMs: 0, heldUntilMs: 0 };
  #hasLostMemory = false;

  constructor(setup: Setup, scenario: Scenario) {
    this.#scenario = scenario;
    this.#cluster = new SimulatedCluster(setup, intervalMs);
  }

  async run(): Promise<History> {
    vi.clearAllTimers();
    vi.setSystemTime(startMs + 100);
    const both = [this.#oracle, this.#cluster];
    for (const cluster of both) {
      cluster.agree({ type: "putRules", name: "rules", text: rules });
      for (const id of cluster.setup.brokers) await cluster.start(id);
    }
    await this.#pass(35);
    const fingerprint = fingerprintOf(Labels.empty.with("alertname", "Acknowledged"));
    const alerts = [{ fingerprint, activeAtMs: Date.now() - intervalMs }];
    for (const cluster of both) cluster.agree({ type: "acknowledge", alerts, createdBy: "ann", comment: "" });
    for (const fault of this.#scenario.faults) {
      await this.#inject(fault);
      await this.#pass(fault.calmSeconds);
    }
    await this.#pass(110);
    const [endMs, messages] = [Date.now(), [...this.#cluster.messages]];
    // The oracle may send the cluster's last messages later.
    await this.#pass(leadMs / 1_000);
    for (const cluster of both) for (const id of cluster.setup.brokers) cluster.kill(id);
    return { ...this.#seconds, messages, oracle: this.#oracle.messages, endMs };
  }

  async #inject({ kind, broker, seconds }: Fault): Promise<void> {
    const cluster = this.#cluster;
    const { brokers, storage } = cluster.setup;
    const nodeId = brokers[broker % brokers.length]!;
    switch (kind) {
      case "rolling restart":
        for (const id of brokers) await this.#restart(id, seconds % 15);
        return;
      case "crash":
        return await this.#crash([nodeId], seconds);
      case "total crash":
        return await this.#crash(brokers, seconds);
      case "partition":
        return await this.#cutOff(nodeId, seconds);
      case "older disk":
        if (storage === "replicated" && brokers.length > 2) await this.#restoreOlderDisk(nodeId, seconds);
        return;
      case "outage":
        if (storage === "replicated")
          return await this.#crash(
            brokers.filter((id) => id !== nodeId),
            seconds,
          );
        cluster.isStoreDown = true;
        await this.#pass(seconds);
        cluster.isStoreDown = false;
    }
  }

  /** A broker that starts during the wait for a backlog begins that wait again. */
  async #start(nodeId: string): Promise<void> {
    if (Date.now() < this.#outage.heldUntilMs) this.#outage.heldUntilMs = Date.now() + waitMsMax;
    await this.#cluster.start(nodeId);
  }

  async #restart(nodeId: string, seconds: number): Promise<void> {
    if (this.#cluster.setup.brokers.length === 1) this.#seconds.ended.push(Date.now());
    await Promise.all([this.#cluster.stop(nodeId), this.#pass(3 + seconds)]);
    await this.#start(nodeId);
    this.#hasLostMemory ||= this.#cluster.setup.brokers.length === 1;
    await this.#pass(3);
  }

  async #crash(nodeIds: readonly string[], seconds: number): Promise<void> {
    this.#seconds.split.push(Date.now());
    if (nodeIds.length === this.#cluster.setup.brokers.length) {
      this.#seconds.ended.push(Date.now());
      this.#hasLostMemory = true;
    }
    for (const id of nodeIds) this.#cluster.kill(id);
    await this.#pass(seconds);
    for (const id of nodeIds) await this.#start(id);
  }

  async #cutOff(nodeId: string, seconds: number): Promise<void> {
    this.#cluster.cutOff = nodeId;
    await this.#pass(seconds);
    this.#cluster.cutOff = undefined;
  }

  /** The broker returns with the data that it had some time ago, and at first reaches no other. */
  async #restoreOlderDisk(nodeId: string, seconds: number): Promise<void> {
    const cluster = this.#cluster;
    const [copiedAtMs, restoreLog] = [Date.now(), cluster.copyLog(nodeId)];
    await this.#pass(seconds);
    cluster.kill(nodeId);
    restoreLog();
    const repair = cluster.store.rollBack(nodeId, copiedAtMs);
    cluster.cutOff = nodeId;
    await cluster.start(nodeId);
    await this.#cutOff(nodeId, 40);
    repair();
  }

  async #pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      this.#step(Date.now());
      await vi.advanceTimersByTimeAsync(1_000);
    }
  }

  #step(nowMs: number): void {
    const cluster = this.#cluster;
    const accepting = cluster.setup.brokers.filter((id) => cluster.holdersVia(id).length > 0);
    const outage = this.#outage;
    if (accepting.length === 0) {
      if (outage.untilMs < nowMs) outage.sinceMs = nowMs;
      outage.untilMs = nowMs + 1_000;
      outage.heldUntilMs = outage.untilMs + waitMsMax;
    }
    if (nowMs < outage.heldUntilMs) this.#seconds.held.push(nowMs);
    else this.#hasLostMemory = false;
    if (this.#hasLostMemory) this.#seconds.blank.push(nowMs);
    if (cluster.cutOff !== undefined) this.#seconds.split.push(nowMs);
    if (accepting.length > 0 && !accepting.some((id) => cluster.hasAllData(id)))
      this.#seconds.partial.push(nowMs);
    for (const host of hosts.keys()) this.#send(host, accepting[host % accepting.length], nowMs);
  }

  /** Measures a host's level, and delivers its backlog unless it is backing off. */
  #send(host: number, nodeId: string | undefined, nowMs: number): void {
    const labels = Labels.from(Object.entries({ __name__: "level", instance: hosts[host]! }));
    const level = levelAt(this.#scenario.levels[host]!, nowMs);
    this.#oracle.store.add(labels, nowMs, level, setups["one broker"].brokers);
    const backlog = this.#backlogs[host]!;
    backlog.push([nowMs, level]);
    const { sinceMs, untilMs } = this.#outage;
    // The brokers do not notice the first two seconds of an outage.
    const waitMs = Math.min(2 * (untilMs - sinceMs - 2_000), waitMsMax);
    if (nodeId === undefined || nowMs < untilMs + (waitMs * this.#scenario.lateness[host]!) / 100) return;
    const holders = this.#cluster.holdersVia(nodeId);
    for (const [atMs, value] of backlog.splice(0)) this.#cluster.store.add(labels, atMs, value, holders);
  }
}

function levelAt(durations: readonly number[], atMs: number): number {
  let changes = 0;
  for (let ms = startMs; ms <= atMs; changes++) ms += 1_000 * durations[changes % durations.length]!;
  return changes % 2;
}
