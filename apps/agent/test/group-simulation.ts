import { GroupTable } from "@mon/host-watch";
import { targetOf } from "@mon/prometheus-config";
import { VirtualClock } from "../../../tools/harness/virtual-clock.ts";
import { sharedIdOf } from "../src/scrape/group/identity.ts";
import { Membership } from "../src/scrape/group/membership.ts";
import { pause } from "../src/scrape/group/pause.ts";
import { Reachability } from "../src/scrape/group/reachability.ts";
import { Share } from "../src/scrape/group/share.ts";
import { SharedLoop } from "../src/scrape/group/shared-loop.ts";
import type { Loop } from "../src/scrape/scrape-loop.ts";

export const intervalMs = 2_000;
const scrapeMs = 700;

/** A scrape, or the stale markers of a target. */
interface Write {
  readonly agent: string;
  readonly host: string;
  readonly timestampMs: number;
  readonly isStale: boolean;
  readonly isUp: boolean;
}

/** Three brokers and their agents. Only the clock, the network and the exporters are simulated. */
export class GroupSimulation {
  readonly clock: VirtualClock = new VirtualClock();
  readonly brokers: GroupTable[] = [];
  /** The brokers that reach no other broker. */
  readonly isolated: Set<number> = new Set();
  /** The brokers whose agents send no `reach` in their heartbeats, as those of 0.4.0. */
  readonly older: Set<number> = new Set();
  readonly writes: Write[] = [];
  /** The host of each trial. */
  readonly trials: string[] = [];

  constructor() {
    for (const index of [0, 1, 2]) {
      this.restartBroker(index);
      this.clock.setTimeout(() => this.#tick(index), 333 * index);
    }
  }

  restartBroker(index: number): void {
    this.brokers[index] = new GroupTable(() => this.clock.monotonicNow());
  }

  /** Returns the distinct timestamps of a host's scrapes, in order. */
  timestampsOf(host: string): number[] {
    const scrapes = this.writes.filter((write) => write.host === host && !write.isStale);
    return [...new Set(scrapes.map(({ timestampMs }) => timestampMs))].sort((a, b) => a - b);
  }

  /** Lets one interval pass, and returns what was written in it. */
  async nextInterval(): Promise<Write[]> {
    const { length } = this.writes;
    await this.clock.advance(intervalMs);
    return this.writes.slice(length);
  }

  asKnownTo<Heartbeat extends object>(broker: number, heartbeat: Heartbeat): Heartbeat {
    return this.older.has(broker) ? { ...heartbeat, reach: undefined } : heartbeat;
  }

  #tick(index: number): void {
    const table = this.brokers[index]!;
    const requestedMs = this.clock.monotonicNow();
    table.expire();
    const peers = this.brokers.filter(
      (_, i) => i !== index && !this.isolated.has(i) && !this.isolated.has(index),
    );
    const records = peers.flatMap((peer) => peer.newerThan(table.summary()));
    this.clock.setTimeout(() => table.merge(records, requestedMs), 100);
    this.clock.setTimeout(() => this.#tick(index), 1_000);
  }
}

/** An agent with one target on each of some hosts. */
export class SimulatedAgent {
  /** The broker that it is connected to. */
  broker: number | "none" | "older release";
  hostPattern = "*";
  /** The hosts whose targets do not respond to this agent. */
  unreachable: readonly string[] = [];
  readonly #reachability: Reachability;
  readonly #simulation: GroupSimulation;
  readonly #name: string;
  readonly #share: Share;
  readonly #loops = new Map<string, Loop>();
  readonly #stopping = new AbortController();
  #hasExited = false;

  constructor(simulation: GroupSimulation, name: string, broker: number, hosts: readonly string[]) {
    const { clock, brokers } = simulation;
    this.broker = broker;
    this.#simulation = simulation;
    this.#name = name;
    this.#share = new Share(() => clock.monotonicNow());
    this.#reachability = new Reachability({
      share: this.#share,
      monotonicNow: () => clock.monotonicNow(),
      intervalMsOf: () => intervalMs,
      tryTarget: async (id) => {
        const host = id.split(" ")[0]!;
        const isUp = !this.unreachable.includes(host);
        simulation.trials.push(host);
        await pause(clock, scrapeMs);
        return isUp ? "succeeded" : "unreachable";
      },
    });
    this.discover(hosts);
    const membership = new Membership({
      share: this.#share,
      reachability: this.#reachability,
      clock,
      identity: () => ({ group: "main", hostId: name, agentId: "1", configDigest: "1" }),
      send: async (heartbeat) => {
        await pause(clock, 50);
        if (this.#hasExited || this.broker === "none") return undefined;
        if (this.broker === "older release") return { refusal: this.broker };
        const table = brokers[this.broker]!;
        const decisions = table.heartbeat(simulation.asKnownTo(this.broker, heartbeat), this.hostPattern);
        const none = new Uint8Array();
        if (decisions === undefined) return { needsTargetIds: true, decisions: none, trials: none };
        return { needsTargetIds: false, decisions, trials: table.trialsFor(heartbeat) };
      },
      onChange() {},
    });
    void membership.run(this.#stopping.signal).then(async () => {
      await Promise.all([...this.#loops.values()].map((loop) => loop.stop("shutdown")));
      this.#hasExited = true;
    });
  }

  get state(): "running" | "stopping" | "exited" {
    return this.#hasExited ? "exited" : this.#stopping.signal.aborted ? "stopping" : "running";
  }

  discover(hosts: readonly string[]): void {
    for (const [host, loop] of this.#loops) {
      if (hosts.includes(host)) continue;
      this.#loops.delete(host);
      void loop.stop("removed");
    }
    for (const host of hosts) if (!this.#loops.has(host)) this.#loops.set(host, this.#startLoop(host));
    this.#share.discover([...this.#loops.values()].map(({ sharedId }) => sharedId!));
  }

  stop(): void {
    this.#stopping.abort();
  }

  kill(): void {
    this.#hasExited = true;
    this.stop();
  }

  #startLoop(host: string): Loop {
    const { clock, writes } = this.#simulation;
    const options = { ownHostId: this.#name, intervalMs, labels: { instance: host } };
    const target = { ...targetOf(new URL("http://127.0.0.1/"), options), hostId: host };
    const write = (timestampMs: number, isStale: boolean, isUp = false): void => {
      if (!this.#hasExited) writes.push({ agent: this.#name, host, timestampMs, isStale, isUp });
    };
    const loop = new SharedLoop(sharedIdOf(target, this.#name)!, target, {
      share: this.#share,
      reachability: this.#reachability,
      clock,
      onResult() {},
      createScraper: () => ({
        target,
        rejection: undefined,
        scrape: async (signal: AbortSignal, timestampMs = clock.now()) => {
          const isUnreachable = this.unreachable.includes(host);
          await pause(clock, scrapeMs, signal);
          if (signal.aborted) return undefined;
          write(timestampMs, false, !isUnreachable);
          const counts = { samples: 0, discarded: 0, failure: isUnreachable ? "no response" : undefined };
          return { ...counts, startedAtMs: timestampMs, durationSeconds: scrapeMs / 1_000, isUnreachable };
        },
        end: (timestampMs = clock.now()) => write(timestampMs, true),
        close() {},
      }),
    });
    loop.schedule();
    return loop;
  }
}
