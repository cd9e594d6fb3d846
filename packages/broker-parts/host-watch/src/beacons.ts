import { randomBytes } from "node:crypto";
import { type Clock, monotonicNow } from "@mon/base/internal";
import { type Beacon, BeaconReader, BeaconSender, beaconKeyOf, type HostSighting } from "@mon/hostmgr/hosts";
import { MulticastSocket } from "@mon/hostmgr-node";
import type { Logger } from "@mon/runtime";
import { LRUCache } from "lru-cache";
import { Counter, type Registry } from "prom-client";
import type { AgentVerifier } from "./agent-verifier.ts";
import { DiscoveredBrokers, type PeerAddresses } from "./discovered-brokers.ts";

/** Where beacons are received and sent, and what does so. */
export interface BeaconsDeps {
  /** The key that all members of the group share. */
  readonly secret: string;
  readonly group: string;
  readonly port: number;
  /** The local addresses to use. An empty list means all except loopback. */
  readonly interfaces: readonly string[];
  /** This broker's own beacon; undefined while its peer port is closed. */
  readonly self: () => Beacon | undefined;
  readonly agents: Pick<AgentVerifier, "verify">;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called for each agent that may report here. */
  readonly found: (sighting: HostSighting) => void;
}

/** How often an agent that keeps sending beacons is verified, in milliseconds. */
const verifyEveryMs = 300_000;
/** How long a beacon keeps a host known, in milliseconds. This allows two verifications to fail. */
const leaseMs = 900_000;
/** Maximum number of concurrent verifications. Other agents are verified on a later beacon. */
const verifyingMax = 16;
/** Maximum number of agents whose last verification time is cached. The oldest entry is evicted. */
const verifiedMax = 10_000;
/** Minimum interval between replies to brokers that are looking for a cluster, in milliseconds. */
const answerEveryMs = 1_000;

/**
 * Receives the beacons of agents and brokers, and sends this broker's. A beacon is only a hint: the broker connects to the agent
 * at the address that the beacon names, and verifies its identity; a member of a cluster still has to admit a broker that wants
 * to join.
 *
 * created → listening → stopped
 */
export class Beacons {
  readonly #deps: BeaconsDeps;
  readonly #reader: BeaconReader;
  readonly #socket: MulticastSocket;
  readonly #stopped = new AbortController();
  readonly #verifying = new Map<string, Promise<void>>();
  /** When each agent was verified last, by address. */
  readonly #verified = new LRUCache<string, number>({ max: verifiedMax });
  readonly #brokers = new DiscoveredBrokers();
  #received = 0;
  #sender: BeaconSender | undefined;
  #announcedMs = Number.NEGATIVE_INFINITY;

  /** @throws {RangeError} for a secret that is too short */
  constructor(deps: BeaconsDeps) {
    this.#deps = deps;
    const { secret, group, port, interfaces, logger } = deps;
    this.#reader = new BeaconReader(beaconKeyOf(secret));
    this.#socket = new MulticastSocket({
      group,
      port,
      ...(interfaces.length > 0 && { interfaces }),
      onPacket: (bytes, from) => this.#receive(bytes, from),
      onFault: ({ message: reason }) => logger.warn({ reason }, "beacons do not work on a network interface"),
    });
  }

  /** A broker that cannot open the port runs without beacons: there are other ways to find hosts. */
  async start(): Promise<void> {
    const { group, port, logger } = this.#deps;
    try {
      await this.#socket.start();
    } catch (error) {
      logger.error({ group, port, err: error }, "could not open the multicast port: beacons are off");
    }
  }

  /** Sends a beacon at once, and repeats it. Does nothing while the peer port is closed. */
  announce(): void {
    const { self, clock, secret } = this.#deps;
    if (self() === undefined || this.#stopped.signal.aborted) return;
    this.#announcedMs = monotonicNow(clock);
    this.#sender?.stop();
    this.#sender = new BeaconSender({
      clock,
      random: Math.random,
      nonce: () => randomBytes(12),
      key: beaconKeyOf(secret),
      beacon: () => self()!,
      send: (bytes) => this.#socket.send(bytes),
    });
    this.#sender.start();
  }

  /**
   * Returns the peer addresses of a cluster's brokers, which reply to this broker's beacons.
   *
   * @param clusterId - empty for any cluster
   */
  brokersOf(clusterId: string): PeerAddresses {
    if (this.#sender === undefined) this.announce();
    return this.#brokers.of(clusterId, monotonicNow(this.#deps.clock), this.#reader.dropped);
  }

  /** Idempotent, and safe before the start. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#sender?.stop();
    await this.#socket.stop();
    await Promise.all(this.#verifying.values());
  }

  /** Counts beacons that were received, and those that were dropped, by reason. */
  addMetrics(registry: Registry): void {
    const outcomes = (): Readonly<Record<string, number>> => ({
      heard: this.#received,
      ...this.#reader.dropped,
    });
    new Counter({
      name: "mon_beacons_total",
      help: "Packets received on the multicast port, by outcome: heard, or why they were dropped.",
      labelNames: ["outcome"],
      registers: [registry],
      collect() {
        this.reset();
        for (const [outcome, count] of Object.entries(outcomes())) this.inc({ outcome }, count);
      },
    });
  }

  #receive(bytes: Uint8Array, from: string): void {
    const reading = this.#reader.read(bytes, this.#deps.clock.now());
    if (reading.is === "dropped") return;
    this.#received++;
    const { beacon } = reading;
    const nowMs = monotonicNow(this.#deps.clock);
    if (beacon.role === "broker") this.#receiveBroker(beacon, from, nowMs);
    // A broker that has not joined a cluster yet cannot verify agents, because it does not know its cluster id.
    else if (this.#deps.self()?.clusterId !== "") this.#receiveAgent(`${from}:${beacon.port}`, nowMs);
  }

  #receiveBroker(beacon: Beacon, from: string, nowMs: number): void {
    const self = this.#deps.self();
    if (beacon.id === self?.id) return;
    if (beacon.clusterId !== "") this.#brokers.note(from, beacon, nowMs);
    else if (self !== undefined && self.clusterId !== "" && nowMs - this.#announcedMs >= answerEveryMs)
      this.announce();
  }

  #receiveAgent(address: string, nowMs: number): void {
    const verifiedMs = this.#verified.peek(address) ?? Number.NEGATIVE_INFINITY;
    const isDue = nowMs - verifiedMs >= verifyEveryMs && !this.#verifying.has(address);
    if (!isDue || this.#verifying.size >= verifyingMax || this.#stopped.signal.aborted) return;
    const verifying = this.#verify(address).finally(() => this.#verifying.delete(address));
    this.#verifying.set(address, verifying);
  }

  async #verify(address: string): Promise<void> {
    const { agents, clock, logger, found } = this.#deps;
    try {
      const { verdict, reason, identity } = await agents.verify(address, this.#stopped.signal);
      const atMs = clock.now();
      this.#verified.set(address, monotonicNow(clock));
      if (verdict !== "accepted" || identity === undefined) {
        logger.info({ address, reason }, "rejected an agent that sends beacons");
        return;
      }
      const { hostId, version: agentVersion } = identity;
      found({ source: "multicast", address, hostId, agentVersion, leaseMs, atMs });
    } catch (error) {
      // Its next beacon starts another attempt.
      if (!this.#stopped.signal.aborted)
        logger.debug({ address, err: error }, "could not verify an agent that sends beacons");
    }
  }
}
