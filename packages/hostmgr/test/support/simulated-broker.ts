import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import {
  encodeHostsCommand,
  HostMonitor,
  type HostMonitorDeps,
  type HostsCommand,
  HostsFsm,
} from "../../src/hosts.ts";
import type { KeptRhythm } from "../../src/silence/report-deadlines.ts";

/** What can happen to a broker. In a `split` it loses only its peers, and when it is `cut` off, its hosts too. */
export type Fault = "stall" | "restart" | "split" | "cut";

type Network = Pick<HostMonitorDeps, "probes" | "checksOf" | "propose" | "peers" | "confirmer">;

/** A real monitor with its own clock, replicated records and saved rhythms, which can be stalled and restarted. */
export class SimulatedBroker {
  readonly id: string;
  readonly clock: VirtualClock = new VirtualClock(0);
  monitor: HostMonitor;
  fault: Fault | undefined;
  /** The brokers that watch hosts, as this one sees it. */
  ring: readonly string[];
  readonly #network: Network;
  readonly #fsm = new HostsFsm((keys) => this.monitor.agreedOn(keys));
  #applied = 0;

  constructor(id: string, ring: readonly string[], networkOf: (broker: SimulatedBroker) => Network) {
    this.id = id;
    this.ring = ring;
    this.#network = networkOf(this);
    this.monitor = this.#createMonitor(new Map(), 0);
  }

  get isRunning(): boolean {
    return this.fault !== "stall" && this.fault !== "restart";
  }

  get reachesHosts(): boolean {
    return this.fault === undefined || this.fault === "split";
  }

  /** As on a hash ring, only the hosts of a missing broker move. Hosts and brokers are named by their numbers. */
  ownerOf(key: string): string {
    const first = `${Number(key) % 3}`;
    return this.ring.includes(first) ? first : this.ring[Number(key) % this.ring.length]!;
  }

  /** @returns whether the ring has changed */
  setRing(ring: readonly string[]): boolean {
    if (ring.join() === this.ring.join()) return false;
    this.ring = ring;
    this.monitor.reshare((key) => this.ownerOf(key));
    return true;
  }

  catchUp(log: readonly HostsCommand[]): void {
    for (const command of log.slice(this.#applied))
      this.#fsm.apply([
        { index: ++this.#applied, term: 1, type: "command", data: encodeHostsCommand(command) },
      ] as never);
  }

  /** Ends the fault at this time, and applies the commands that the broker has missed. */
  async recover(nowMs: number, log: readonly HostsCommand[]): Promise<void> {
    const awayMs = nowMs - this.clock.now();
    const rhythms = this.fault === "restart" ? new Map(this.monitor.rhythms()) : undefined;
    if (rhythms !== undefined) await this.monitor.stop();
    this.clock.jump(awayMs);
    this.fault = undefined;
    this.catchUp(log);
    if (rhythms === undefined) return;
    this.monitor = this.#createMonitor(rhythms, awayMs);
    this.monitor.start();
  }

  #createMonitor(rhythms: Map<string, KeptRhythm>, awayMs: number): HostMonitor {
    return new HostMonitor({
      ...this.#network,
      clock: this.clock,
      self: this.id,
      ownerOf: (key) => this.ownerOf(key),
      agreed: this.#fsm,
      formerRhythm: (key) => {
        const rhythm = rhythms.get(key);
        rhythms.delete(key);
        return rhythm && { ...rhythm, awayMs };
      },
    });
  }
}
