import type { HeartbeatResponse, RegisterResponse } from "@mon/proto";
import type { Clock, Timer } from "./clock.ts";

/** An agent and its host. */
export interface Registration {
  /** The host it reports for. */
  readonly hostId: string;
  /** Name of the program. */
  readonly agentName: string;
  /** The program's version, as semver. */
  readonly agentVersion: string;
  /** Facts about the machine; a broker accepts 32 entries of 1,024 bytes. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}

/** The requests that the client can send to the broker that it is connected to. */
export interface PresenceCalls {
  register(registration: Registration): Promise<RegisterResponse>;
  heartbeat(hostId: string, isLast?: boolean): Promise<HeartbeatResponse>;
}

/** The maximum number of hosts that one client can register. */
const registrationsMax = 1_000;

/** The bounds of the heartbeat interval, whatever a broker asks for. */
const heartbeatMsMin = 1_000;
const heartbeatMsMax = 3_600_000;

interface Host {
  registration: Registration;
  timer: Timer | undefined;
}

/**
 * Registers hosts with the connected broker, and sends their heartbeats at the interval that the broker asks for. A failed
 * heartbeat is not retried, and a failed registration is repeated on the next connection.
 */
export class Presence {
  readonly #clock: Clock;
  readonly #hosts = new Map<string, Host>();
  /** The calls of {@link ask} that have no response yet. */
  readonly #asking = new Set<Promise<unknown>>();
  #calls: PresenceCalls | undefined;
  #isLeaving = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The host that was added first. */
  get hostId(): string | undefined {
    return this.#hosts.keys().next().value;
  }

  /**
   * Adds a host, or replaces its data.
   *
   * @throws {RangeError} beyond 1,000 hosts
   */
  add(registration: Registration): void {
    const known = this.#hosts.get(registration.hostId);
    if (known !== undefined) {
      known.registration = registration;
      return;
    }
    if (this.#hosts.size >= registrationsMax) {
      throw new RangeError(`a client can register at most ${registrationsMax} hosts`);
    }
    this.#hosts.set(registration.hostId, { registration, timer: undefined });
  }

  /** Registers one host with the connected broker, if any, and starts its heartbeats. */
  async announce(hostId: string): Promise<RegisterResponse | undefined> {
    const calls = this.#calls;
    const host = this.#hosts.get(hostId);
    if (calls === undefined || host === undefined) return undefined;
    const response = await calls.register(host.registration);
    if (calls === this.#calls && this.#hosts.has(hostId))
      this.#beat(host, calls, response.heartbeatIntervalMs);
    return response;
  }

  /**
   * Repeats the first host's registration only for its response, which has the cluster's id and its ring.
   *
   * @param calls - by default those of the connected broker
   * @returns undefined if there is no such host or broker, or after {@link leave}
   */
  async ask(calls: PresenceCalls | undefined = this.#calls): Promise<RegisterResponse | undefined> {
    const [host] = this.#hosts.values();
    if (calls === undefined || host === undefined || this.#isLeaving) return undefined;
    const call = calls.register(host.registration);
    this.#asking.add(call);
    return await call.finally(() => this.#asking.delete(call));
  }

  /** A broker is connected: registers every host with it. `onRegistered` gets each answer. */
  connect(calls: PresenceCalls, onRegistered: (hostId: string, response: RegisterResponse) => void): void {
    this.#calls = calls;
    for (const hostId of this.#hosts.keys()) {
      this.announce(hostId).then(
        (response) => response !== undefined && onRegistered(hostId, response),
        () => {}, // The next connection registers again; the report stream surfaces errors of this one.
      );
    }
  }

  /** Sends the last heartbeat of each host. Once a broker has it, the host is removed. It never rejects. @returns whether none is left */
  async leave(): Promise<boolean> {
    this.#isLeaving = true;
    // A registration that a broker handles after the last heartbeat would undo it.
    if (this.#asking.size > 0) await Promise.allSettled(this.#asking);
    const calls = this.#calls;
    const leave = async ([hostId, host]: [string, Host]): Promise<void> => {
      if (calls === undefined) return;
      host.timer?.clear();
      await calls.heartbeat(hostId, true);
      this.#hosts.delete(hostId);
    };
    await Promise.allSettled([...this.#hosts].map(leave));
    return this.#hosts.size === 0;
  }

  /** The broker is disconnected: heartbeats pause. */
  disconnect(): void {
    this.#calls = undefined;
    for (const host of this.#hosts.values()) {
      host.timer?.clear();
      host.timer = undefined;
    }
  }

  #beat(host: Host, calls: PresenceCalls, intervalMs: number): void {
    const waitMs = Math.min(Math.max(intervalMs, heartbeatMsMin), heartbeatMsMax);
    host.timer?.clear();
    host.timer = this.#clock.setTimeout(() => {
      calls.heartbeat(host.registration.hostId).catch(() => {}); // The next heartbeat replaces a failed one.
      this.#beat(host, calls, intervalMs);
    }, waitMs);
  }
}
