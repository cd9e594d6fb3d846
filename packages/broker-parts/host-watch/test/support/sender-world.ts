import { encodeHostsCommand, HostMonitor, HostsFsm, type SenderQuestion } from "@mon/hostmgr/hosts";
import { fragmentFromSamples } from "@mon/store";
import { VirtualClock } from "../../../../../tools/harness/virtual-clock.ts";
import { lateSendersOf } from "../../src/host-silence.ts";
import { ReportListener } from "../../src/report-listener.ts";
import { SenderHosts } from "../../src/senders/sender-hosts.ts";
import { askWithWitnesses, combined } from "../../src/senders/sender-progress.ts";

export const intervalMs = 15_000;
const stepMs = 250;

/** How a sender's requests travel. */
export interface Transport {
  readonly brokers: number;
  /** Whether a sender keeps a connection to one broker, or opens one to the next broker for each request. */
  readonly keepsAlive: boolean;
  /** How long a sender gathers samples; 0 sends each scrape alone. */
  readonly batchMs: number;
  /** Whether a load balancer sends all requests to the next broker, on one connection for each broker. */
  readonly isPooled?: boolean;
  /** Whether that load balancer names the sender's address, so that the connection says nothing. */
  readonly isForwarded?: boolean;
  /** Whether the broker that receives a request passes each host to its owner. */
  readonly isRouted?: boolean;
}

/** A queue that scrapes its hosts evenly over the interval, and sends the scrapes in order. All have the same address. */
export class Sender {
  readonly hosts: readonly string[];
  readonly labels: Record<string, string>;
  /** Hosts that are left out without an `up` of 0, as by a gateway. */
  readonly dead = new Set<string>();
  /** A stopped sender scrapes nothing, and one that is cut off keeps its queue. */
  state: "running" | "stopped" | "cut off" = "running";
  /** The share of its timestamps' pace at which the queue drains. */
  speed = Number.POSITIVE_INFINITY;
  program = "Prometheus";
  metric = "node_load1";
  /** Whether it uses remote write, and whether its hosts have an `up`. */
  isScraper = false;
  hasUp = false;
  /** The labels of each host. */
  labelsOf = (_hostId: string): Record<string, string> => this.labels;
  connection = {};
  queue: { hostId: string; timestampMs: number }[] = [];
  sentUntilMs = 0;
  sentAtMs = 0;
  requests = 0;

  constructor(prefix: string, count: number, labels = {}) {
    this.hosts = Array.from({ length: count }, (_, i) => `${prefix}-${i}`);
    this.labels = labels;
  }
}

/** Real listeners and monitors in virtual time. Events and records reach the other brokers at once. */
export class SenderWorld {
  readonly clock = new VirtualClock(1_800_000_000_000);
  /** When each host first went down, and each change of a host from healthy to suspect. */
  readonly downAt = new Map<string, number>();
  readonly suspected: string[] = [];
  /** Whether the brokers can commit records, and whether they reach each other. */
  canCommit = true;
  arePeersReachable = true;
  /** How often all brokers were asked about the sender of a host. */
  questions = 0;
  readonly #transport: Transport;
  readonly #senders: readonly Sender[];
  readonly #fsms: HostsFsm[];
  #monitors: HostMonitor[] = [];
  #listeners: ReportListener[] = [];
  readonly #senderHosts = new WeakMap<ReportListener, SenderHosts>();
  readonly #states = new Map<string, string>();
  #killed: number | undefined;

  constructor(transport: Transport, senders: readonly Sender[]) {
    this.#transport = transport;
    this.#senders = senders;
    this.#fsms = Array.from(
      { length: transport.brokers },
      (_, i) => new HostsFsm((keys) => this.#monitors[i]!.agreedOn(keys)),
    );
    this.#start();
  }

  /** The late senders as the first broker knows them, each with its number of hosts. */
  get lateSenders(): string[] {
    return lateSendersOf([...this.#monitors[0]!.hosts]).map(({ name, hosts }) => `${name}: ${hosts.length}`);
  }

  get down(): string[] {
    return [...this.downAt.keys()].sort();
  }

  /** Restarts all brokers, which keep only the replicated records. */
  async restart(): Promise<void> {
    await this[Symbol.asyncDispose]();
    this.#start();
  }

  /** Kills a broker. The next one gets its hosts and its requests. */
  async kill(index: number): Promise<void> {
    await this.#monitors[index]!.stop();
    this.#killed = index;
    this.#reshare();
  }

  /** Starts the killed broker, which gets the records only after `catchUpMs`. */
  async revive(catchUpMs: number): Promise<void> {
    const index = this.#killed!;
    let agreed = new HostsFsm();
    this.#killed = undefined;
    this.#listeners[index] = this.#listener();
    this.#monitors[index] = this.#monitor(index, {
      record: (key) => agreed.record(key),
      records: () => agreed.records(),
    });
    this.#monitors[index].start();
    this.canCommit = false;
    this.#reshare();
    await this.pass(catchUpMs);
    agreed = this.#fsms[index]!;
    this.#monitors[index].agreedOn(undefined);
    this.canCommit = true;
  }

  #reshare(): void {
    const live = (_: unknown, index: number) => index !== this.#killed;
    for (const monitor of this.#monitors.filter(live)) monitor.reshare((key) => `${this.#indexOf(key)}`);
    for (const listener of this.#listeners.filter(live)) listener.repeat();
  }

  async pass(lengthMs: number): Promise<void> {
    for (let passedMs = 0; passedMs < lengthMs; passedMs += stepMs) {
      await this.clock.advance(stepMs);
      for (const [index, sender] of this.#senders.entries()) this.#step(sender, index);
      for (const key of this.#senders.flatMap(({ hosts }) => hosts)) {
        const state = this.#ownerOf(key).host(key)?.state ?? "";
        if (state === "down" && !this.downAt.has(key)) this.downAt.set(key, this.clock.now());
        if (state === "suspect" && this.#states.get(key) === "healthy") this.suspected.push(key);
        this.#states.set(key, state);
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const monitor of this.#monitors) await monitor.stop();
  }

  #step(sender: Sender, index: number): void {
    const nowMs = this.clock.now();
    const { keepsAlive, batchMs, brokers, isPooled, isForwarded, isRouted } = this.#transport;
    for (const [i, hostId] of sender.hosts.entries()) {
      const offsetMs = Math.floor(((i / sender.hosts.length) * intervalMs) / stepMs) * stepMs;
      if (nowMs % intervalMs === offsetMs && sender.state !== "stopped" && !sender.dead.has(hostId))
        sender.queue.push({ hostId, timestampMs: nowMs });
    }
    if (sender.state !== "running") {
      sender.connection = {};
      return;
    }
    sender.sentUntilMs = Math.min(nowMs, sender.sentUntilMs + sender.speed * stepMs);
    const due = sender.queue.filter(({ timestampMs }) => timestampMs <= sender.sentUntilMs);
    if (due.length === 0 || nowMs < sender.sentAtMs + batchMs) return;
    sender.sentAtMs = nowMs;
    // A backlog takes several requests, as in Prometheus.
    const sent = sender.queue.splice(0, Math.min(due.length, batchMs === 0 ? 1 : 20));
    const samplesOf = (hostId: string) =>
      [sender.metric, ...(sender.hasUp ? ["up"] : [])].map(
        (name) => ({ name, labels: sender.labelsOf(hostId), value: 1, kind: 1 }) as const,
      );
    const listener = this.#listeners[this.#liveOf((keepsAlive ? index : sender.requests++) % brokers)]!;
    const connection = keepsAlive ? sender.connection : isPooled ? listener : {};
    const reports = sent.map(({ hostId, timestampMs }) =>
      fragmentFromSamples(hostId, timestampMs, samplesOf(hostId)),
    );
    const link = {
      name: `${sender.program} at 127.0.0.1`,
      connection: isForwarded ? undefined : connection,
      isScraper: sender.isScraper,
    };
    if (!isRouted) {
      listener.received(reports, link);
      return;
    }
    const ids = [...new Set(sent.map(({ hostId }) => hostId))];
    const labels = new Map(Object.entries(sender.labelsOf(ids[0]!)));
    const named = this.#senderHosts.get(listener)!.note(link, ids.slice(0, 8), labels);
    for (const [owner, own] of Map.groupBy(reports, ({ hostId }) => this.#indexOf(hostId)))
      this.#listeners[owner]!.received(own, { ...named });
  }

  #indexOf(key: string): number {
    return this.#liveOf(Number(key.split("-")[1]) % this.#transport.brokers);
  }

  #liveOf(index: number): number {
    return index === this.#killed ? (index + 1) % this.#transport.brokers : index;
  }

  #ownerOf(key: string): HostMonitor {
    return this.#monitors[this.#indexOf(key)]!;
  }

  #start(): void {
    this.#listeners = this.#fsms.map(() => this.#listener());
    this.#monitors = this.#fsms.map((agreed, i) => this.#monitor(i, agreed));
    for (const monitor of this.#monitors) monitor.start();
  }

  #listener(): ReportListener {
    const now = () => this.clock.now();
    const listener = new ReportListener({
      now,
      monotonicNow: now,
      hasPeers: this.#transport.brokers > 1,
      hostsMax: 1_000,
      seen: (hostId, shown) => this.#ownerOf(hostId).see({ source: "report", hostId, ...shown, atMs: now() }),
      heard: (hostId, report) => this.#ownerOf(hostId).reported(hostId, report),
      unnamed: () => {},
      sawLabels: () => {},
      sawIdentity: () => {},
    });
    this.#senderHosts.set(listener, new SenderHosts(now));
    return listener;
  }

  #monitor(index: number, agreed: Pick<HostsFsm, "record" | "records">): HostMonitor {
    const others = this.#transport.brokers - 1;
    const askAll = async (questions: readonly SenderQuestion[]) =>
      new Map(
        questions.flatMap((question) => {
          this.questions++;
          const views = this.#listeners.flatMap(({ senders }) => senders.viewOf(question) ?? []);
          return views.length === 0 ? [] : [[question.key, combined(views)] as const];
        }),
      );
    return new HostMonitor({
      clock: this.clock,
      probes: {} as never,
      self: `${index}`,
      ownerOf: (key) => `${this.#indexOf(key)}`,
      checksOf: () => [],
      agreed,
      propose: async (command) => {
        if (!this.canCommit) throw new Error("no leader");
        for (const fsm of this.#fsms) fsm.apply([{ data: encodeHostsCommand(command) }]);
      },
      peers: () => ({ all: others, reachable: this.arePeersReachable ? others : others - 1 }),
      senderProgress: (questions) => askWithWitnesses(askAll, questions),
    });
  }
}
