import { createRandom } from "../../../../tools/bench/random.ts";
import { settle } from "../../../../tools/harness/virtual-clock.ts";
import { type CheckSpec, type HostsCommand, type Probes, resolveCheck } from "../../src/hosts.ts";
import { type Fault, SimulatedBroker } from "./simulated-broker.ts";

export interface FleetScenario {
  readonly seed: number;
  readonly hosts: number;
  readonly brokers: 1 | 3;
  /** The fraction of the hosts that die. */
  readonly dyingShare: number;
  /** Whether they die at the same moment. */
  readonly isSudden: boolean;
  /** These happen one after the other, each to a random broker. */
  readonly faults: readonly { readonly fault: Fault; readonly afterMs: number; readonly lengthMs: number }[];
}

/** The ground truth about a host. */
interface TrueHost {
  readonly key: string;
  /** An agent sends reports and heartbeats. The last two kinds are only checked, and fail in that way when they are dead. */
  readonly kind: "reports" | "agent" | "refuses" | "drops";
  readonly intervalMs: number;
  readonly phaseMs: number;
  readonly diesMs: number;
  /** When its clock is set back by an hour. */
  readonly setBackMs: number;
  readonly checks: readonly CheckSpec[];
  /** A sender that reaches no broker backs off. */
  failingSinceMs: number | undefined;
  retryMs: number;
  /** When a report last reached each broker while that one watched the host. */
  readonly arrivedMs: number[];
  /** When its reports last began to arrive after a gap. */
  resumedMs: number;
}

const second = 1_000;
const minute = 60 * second;
const kinds = ["reports", "reports", "agent", "refuses", "drops"] as const;
const intervalsMs = [2, 5, 15, 30, 60, 120].map((seconds) => seconds * second);
const heartbeatMs = 30 * second;
/** Nothing fails until all intervals are learned and replicated. */
const warmUpMs = 10 * minute;
const doubtMs = 5 * minute;
const backoffMsMax = 2 * minute;
const failoverMs = 10 * second;
/** A monitor evaluates all its hosts every five seconds. */
const slackMs = 7 * second;

/** Runs real monitors in virtual time, and compares the states that they show with the truth. */
export class FleetSimulation {
  readonly #scenario: FleetScenario;
  readonly #random: () => number;
  readonly #hosts: readonly TrueHost[];
  readonly #brokers: readonly SimulatedBroker[];
  readonly #log: HostsCommand[] = [];
  /** When hosts got a new owner or their owner resumed, and for how long before that no broker had watched them. */
  readonly #takeovers: {
    readonly atMs: number;
    readonly unwatchedMs: number;
    readonly isFailover?: boolean;
  }[] = [];
  #nowMs = 0;
  #faultSinceMs = 0;
  /** Until then a live host may be down, because a broker without peers could not hear it for longer than a doubt lasts. */
  #excusedUntilMs = 0;
  #isolatedMs = Number.NEGATIVE_INFINITY;

  constructor(scenario: FleetScenario) {
    const { seed, hosts, brokers, dyingShare, isSudden, faults } = scenario;
    this.#scenario = scenario;
    this.#random = createRandom(seed);
    const faultsMs = faults.reduce((sum, { afterMs, lengthMs }) => sum + afterMs + lengthMs, 0);
    const deathMs = (): number => warmUpMs + this.#random() * (faultsMs + minute);
    const suddenMs = deathMs();
    // Some fleets are uniform, and others are mixed.
    const ownKinds = this.#random() < 0.5 ? kinds : [this.#pick(kinds)];
    const ownIntervalsMs = this.#random() < 0.7 ? intervalsMs : [this.#pick(intervalsMs.slice(1))];
    this.#hosts = Array.from({ length: hosts }, (_, i): TrueHost => {
      const kind = this.#pick(ownKinds);
      const isChecked = kind === "refuses" || kind === "drops";
      const intervalMs = isChecked ? 30 * second : this.#pick(ownIntervalsMs);
      return {
        key: `${i}`,
        kind,
        intervalMs,
        phaseMs: Math.floor(this.#random() * 120) * second,
        diesMs: i >= hosts * dyingShare ? Number.POSITIVE_INFINITY : isSudden ? suddenMs : deathMs(),
        setBackMs: this.#random() < 0.2 ? deathMs() : Number.POSITIVE_INFINITY,
        checks: isChecked
          ? [resolveCheck({ checkId: "port", kind: "tcp", host: "127.0.0.1", port: i + 1 })]
          : [],
        failingSinceMs: undefined,
        retryMs: 0,
        arrivedMs: [0, 0, 0],
        resumedMs: 0,
      };
    });
    const ids = Array.from({ length: brokers }, (_, i) => `${i}`);
    this.#brokers = ids.map((id) => this.#createBroker(id, ids));
  }

  /**
   * @returns the hosts that are down at the end, as each broker sees them, and those that are dead
   * @throws {Error} at the first state that violates a guarantee
   */
  async run(): Promise<{ readonly down: string[][]; readonly dead: string[] }> {
    for (const { monitor } of this.#brokers) {
      monitor.start();
      for (const { key: hostId, checks } of this.#hosts)
        monitor.see({
          hostId,
          atMs: 0,
          ...(checks.length > 0 ? { source: "file" } : { source: "report", kind: "machine" }),
        });
    }
    await this.#pass(warmUpMs);
    for (const { fault, afterMs, lengthMs } of this.#scenario.faults) {
      await this.#pass(afterMs);
      await this.#inject(fault, lengthMs);
    }
    await this.#pass(13 * minute);
    await Promise.all(this.#brokers.map(({ monitor }) => monitor.stop()));
    const keysOf = (isSo: (host: TrueHost) => boolean): string[] =>
      this.#hosts.filter(isSo).map(({ key }) => key);
    return {
      down: this.#brokers.map(({ monitor }) => keysOf(({ key }) => monitor.host(key)?.state === "down")),
      dead: keysOf((host) => this.#isDead(host)),
    };
  }

  async #inject(fault: Fault, lengthMs: number): Promise<void> {
    const broker = this.#pick(this.#brokers);
    const isAlone = this.#brokers.length === 1;
    const isRepeated = this.#nowMs - this.#faultSinceMs < doubtMs;
    // A standalone broker cannot tell that its network has failed unless it misses five hosts.
    const missed = this.#hosts.filter(
      ({ diesMs, intervalMs }) => diesMs === Infinity && 3 * intervalMs <= lengthMs,
    );
    const isUnnoticed = fault === "cut" && missed.length < 5;
    const isLong = lengthMs > minute || isRepeated;
    if (isAlone ? isLong || isUnnoticed : isLong && fault === "split")
      this.#excusedUntilMs = this.#nowMs + lengthMs + 2 * doubtMs;
    broker.fault = isAlone && fault === "split" ? undefined : fault;
    this.#faultSinceMs = this.#nowMs;
    await this.#pass(lengthMs);
    if (!broker.isRunning)
      this.#takeovers.push({ atMs: this.#nowMs, unwatchedMs: isAlone ? lengthMs : failoverMs });
    // A member that the others have replaced returns without hosts, and gets them back with the next ring.
    if (!isAlone && lengthMs >= failoverMs)
      broker.setRing(this.#brokers.find((other) => other !== broker)!.ring);
    await broker.recover(this.#nowMs, this.#log);
  }

  async #pass(lengthMs: number): Promise<void> {
    for (const endMs = this.#nowMs + lengthMs; this.#nowMs < endMs; ) {
      this.#nowMs += second;
      const running = this.#brokers.filter(({ isRunning }) => isRunning);
      for (const { clock } of running) clock.advanceSync(second);
      await settle();
      if (running.filter((broker) => broker.setRing(this.#ringOf(broker))).length > 0)
        this.#takeovers.push({
          atMs: this.#nowMs,
          unwatchedMs: failoverMs,
          isFailover: this.#brokers.some(({ fault }) => fault !== undefined),
        });
      if (running.some(({ monitor }) => monitor.isolatedSinceMs !== undefined))
        this.#isolatedMs = this.#nowMs;
      if (this.#nowMs >= warmUpMs && this.#nowMs % slackMs === 0)
        for (const broker of running) this.#verify(broker);
      for (const host of this.#hosts) this.#send(host);
    }
  }

  #ringOf(broker: SimulatedBroker): string[] {
    const hasFailedOver = this.#nowMs - this.#faultSinceMs >= failoverMs;
    return this.#brokers.filter((other) => !hasFailedOver || areConnected(broker, other)).map(({ id }) => id);
  }

  /** Sends the report and the heartbeat that are due, through the first broker that the host reaches. */
  #send(host: TrueHost): void {
    const atMs = this.#nowMs;
    const reports = (atMs + host.phaseMs) % host.intervalMs === 0;
    const beats = host.kind === "agent" && (atMs + host.phaseMs) % heartbeatMs === 0;
    if (!(reports || beats) || host.checks.length > 0 || this.#isDead(host) || atMs < host.retryMs) return;
    const usual = this.#brokers[(host.phaseMs / second) % this.#brokers.length]!;
    const receiver = usual.reachesHosts ? usual : this.#brokers.find(({ reachesHosts }) => reachesHosts);
    if (receiver === undefined) {
      host.failingSinceMs ??= atMs;
      host.retryMs = atMs + this.#random() * Math.min(atMs - host.failingSinceMs, backoffMsMax);
      return;
    }
    host.failingSinceMs = undefined;
    const owner = this.#brokers[Number(receiver.ownerOf(host.key))]!;
    if (!areConnected(receiver, owner)) return;
    if (beats) owner.monitor.heartbeat(host.key, atMs);
    const delayMs = atMs >= host.setBackMs ? 60 * minute : 0;
    if (!reports || !owner.monitor.reported(host.key, { atMs, delayMs })) return;
    if (atMs - host.arrivedMs[Number(owner.id)]! > host.intervalMs) host.resumedMs = atMs;
    host.arrivedMs[Number(owner.id)] = atMs;
  }

  #verify(broker: SimulatedBroker): void {
    for (const host of this.#hosts) {
      const violation = this.#violationOf(host, broker);
      if (violation === undefined) continue;
      const transitions = broker.monitor.host(host.key)?.transitions.slice(-4);
      const facts = JSON.stringify({ ...host, checks: undefined, transitions });
      throw new Error(`${violation} on broker ${broker.id} at ${this.#nowMs} ms: ${facts}`);
    }
  }

  #violationOf(host: TrueHost, { id, monitor }: SimulatedBroker): string | undefined {
    const { key, kind, intervalMs, diesMs, arrivedMs } = host;
    const nowMs = this.#nowMs;
    const state = monitor.host(key)?.state;
    const isOwner = monitor.isMine(key);
    // Other brokers lag by the replication, which writes 500 hosts every ten seconds.
    const lagMs = slackMs + (isOwner ? 0 : failoverMs + 10 * second * Math.ceil(this.#hosts.length / 1_000));
    const takeoverMs = this.#takeovers.at(-1)?.atMs ?? 0;
    if (state === "down") {
      if (this.#isDead(host)) return undefined;
      const lastMs = arrivedMs[Number(id)]!;
      // Old reports end `down` only when they have kept their pace at this owner for a while.
      const pacedMs = lastMs - Math.max(host.resumedMs, takeoverMs);
      const isProven = lastMs < host.setBackMs || pacedMs >= 2 * intervalMs + 30 * second;
      if (isOwner && isProven && lastMs > takeoverMs && nowMs - lastMs <= Math.min(intervalMs, heartbeatMs))
        return "a host whose reports arrive is down";
      // Each new owner measures that pace again, so an excused `down` may outlast the excuse.
      const awaitsPace =
        nowMs >= host.setBackMs &&
        monitor.host(key)!.sinceMs <= this.#excusedUntilMs &&
        nowMs <= takeoverMs + 4 * intervalMs + 30 * second + lagMs;
      return nowMs > this.#excusedUntilMs && !awaitsPace ? "a live host is down" : undefined;
    }
    const lastMs = host.checks.length > 0 ? diesMs : Math.max(...arrivedMs);
    // The hosts of a lost broker have one interval to report to another.
    const waitsMs = this.#takeovers.map(
      ({ atMs, isFailover }) => atMs + (isFailover && host.checks.length === 0 ? 1 : 3) * intervalMs,
    );
    if (state === "healthy" && nowMs > Math.max(lastMs + 3 * intervalMs, ...waitsMs) + lagMs)
      return "an overdue host is healthy";
    if (!this.#isDead(host)) return undefined;

    // A new owner waits for three intervals itself, and after a restart also for the backoff of senders.
    const detectionMs = 3 * Math.max(intervalMs, kind === "agent" ? heartbeatMs : 0);
    let detectedMs = diesMs + detectionMs;
    for (const { atMs, unwatchedMs } of this.#takeovers)
      if (atMs > diesMs && atMs - unwatchedMs <= detectedMs + lagMs) detectedMs = atMs + detectionMs;
    const isDoubted = kind !== "refuses" || this.#scenario.faults.some(({ fault }) => fault === "cut");
    const boundMs = Math.max(
      isDoubted ? Math.max(detectedMs, this.#isolatedMs) + doubtMs : detectedMs,
      takeoverMs + backoffMsMax + detectionMs,
    );
    return nowMs > boundMs + lagMs ? "a dead host is not down" : undefined;
  }

  #createBroker(id: string, ids: readonly string[]): SimulatedBroker {
    return new SimulatedBroker(id, ids, (broker) => {
      const connect: Probes["connect"] = async ({ port }) => {
        const host = this.#hosts[port - 1]!;
        if (broker.fault === "cut") throw unreachable;
        if (this.#isDead(host)) throw host.kind === "refuses" ? refused : unreachable;
      };
      const peers = (): { all: number; reachable: number } => {
        // A majority stops counting a member five minutes after it has marked it as down.
        const hasGivenUp =
          broker.fault === undefined && this.#nowMs - this.#faultSinceMs >= failoverMs + doubtMs;
        const others = (hasGivenUp ? broker.ring : ids).filter((other) => other !== id);
        const reachable = others.filter((other) => areConnected(broker, this.#brokers[Number(other)]!));
        return { all: others.length, reachable: reachable.length };
      };
      return {
        probes: { connect } as Probes,
        checksOf: ({ key }) => this.#hosts[Number(key)]!.checks,
        peers,
        confirmer: {
          confirm: async (key) => {
            if (peers().reachable === 0) return "unknown";
            return this.#isDead(this.#hosts[Number(key)]!) ? "down" : "up";
          },
        },
        propose: async (command) => {
          if (ids.length > 1 && broker.fault !== undefined) throw unreachable;
          this.#log.push(command);
          for (const other of this.#brokers) if (areConnected(broker, other)) other.catchUp(this.#log);
        },
      };
    });
  }

  #isDead({ diesMs }: TrueHost): boolean {
    return this.#nowMs >= diesMs;
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#random() * items.length)]!;
  }
}

const unreachable = new Error("no route to host");
const refused = Object.assign(new Error("connection refused"), { code: "ECONNREFUSED" });

function areConnected(a: SimulatedBroker, b: SimulatedBroker): boolean {
  return a === b || (a.fault === undefined && b.fault === undefined);
}
