import { FlapDamping, type FlapDampingOptions } from "./flap-damping.ts";
import type { Host } from "./host.ts";
import { type HostRecord, isSameRecord, recordOf } from "./host-record.ts";
import type { HostsCommand } from "./hosts-command.ts";
import { failedCheckReason, isWorse } from "./verdict.ts";

/** Limits for the replication of hosts. */
export interface HostWriterOptions extends Partial<FlapDampingOptions> {
  /**
   * The maximum rate of commands each minute. Default 6. Changes wait, and are batched into one command. A backlog that would take over
   * five minutes is written faster, and a host that goes down does not wait.
   */
  readonly writesPerMinute?: number;
  /** The number of commands that may be sent back to back after a quiet period. Default 6. */
  readonly burst?: number;
  /** The maximum number of hosts in a command. Default 500. */
  readonly hostsPerWrite?: number;
}

/** Hosts that are compared with their records at a time, which takes about 10 ms. */
const comparedMax = 2_000;
/** The rate rises so that a backlog is written within this many minutes, as far as one command for each call allows. */
const backlogMinutes = 5;
/** The recovery of a flapping host is replicated when it has lasted this many milliseconds. */
const settledMs = 180_000;

export interface HostWriterDeps {
  /** Whether this broker watches a host, and so writes its record. */
  readonly isOwn: (key: string) => boolean;
  /** The current host; undefined when it was deleted. */
  readonly host: (key: string) => Host | undefined;
  /** The replicated record of a host. */
  readonly agreed: (key: string) => HostRecord | undefined;
  /** Replicates a command. Resolves once it is applied on this broker, and rejects if the outcome is unknown. */
  readonly propose: (command: HostsCommand) => Promise<void>;
}

export interface HostWriterStats {
  readonly writes: number;
  readonly failures: number;
  /** Hosts whose record may be out of date. */
  readonly behind: number;
  readonly flapping: number;
}

/**
 * Replicates the records of the hosts that this broker watches, with a limited number of commands a minute. It writes only
 * records that differ. The record of a flapping host gets a worse state at once, and may wait for a better one to last three
 * minutes, so damping never hides a failure.
 *
 * The queue holds only the keys of hosts whose records may be out of date, so several changes of a host result in one write of
 * its latest state. Hosts that go down pass the queue and the limit, because their alerts may be evaluated by another broker.
 */
export class HostWriter {
  readonly #deps: HostWriterDeps;
  readonly #damping: FlapDamping;
  readonly #perMinute: number;
  readonly #burst: number;
  readonly #hostsPerWrite: number;
  readonly #behind = new Set<string>();
  /** Those of them that have gone down. */
  readonly #urgent = new Set<string>();
  /** For each host, the last command that changes it and has no outcome yet. */
  readonly #inFlight = new Map<string, Promise<boolean>>();
  /** The flapping hosts that have changed within {@link settledMs}, with the time of their last change. */
  readonly #unsettled = new Map<string, number>();
  #tokens: number;
  #filledMs: number;
  /** The longest that the queue has been since it was last empty, or since a command had no effect. */
  #backlog = 0;
  #isEffective = true;
  #isWriting = false;
  #writes = 0;
  #failures = 0;

  constructor(deps: HostWriterDeps, nowMs: number, options: HostWriterOptions = {}) {
    const { writesPerMinute = 6, burst = 6, hostsPerWrite = 500, ...damping } = options;
    for (const [name, value] of Object.entries({ writesPerMinute, burst, hostsPerWrite }))
      if (!(value >= 1 && value <= 1_000))
        throw new RangeError(`expected ${name} from 1 to 1000, got ${value}`);
    this.#deps = deps;
    this.#damping = new FlapDamping(damping);
    this.#perMinute = writesPerMinute;
    this.#burst = burst;
    this.#hostsPerWrite = hostsPerWrite;
    this.#tokens = burst;
    this.#filledMs = nowMs;
  }

  /** Queues a host whose record may be out of date. */
  touched(key: string): void {
    this.#behind.add(key);
  }

  /** Queues a host whose state has changed, and counts the change for flap damping. */
  changed(key: string, nowMs: number): void {
    this.#damping.changed(key, nowMs);
    if (this.#damping.isFlapping(key)) this.#unsettled.set(key, nowMs);
    this.#behind.add(key);
    this.#updateUrgency(key);
  }

  #updateUrgency(key: string): void {
    if (this.#deps.host(key)?.state === "down") this.#urgent.add(key);
    else this.#urgent.delete(key);
  }

  /** Records that another broker watches the host now. If the host has no record yet, this writer still writes the first one. */
  leave(key: string): void {
    this.#damping.forget(key);
  }

  /**
   * Writes the next command, if the limit allows one or a host has gone down. Call it about every second.
   *
   * @param nowMs - by the same clock as in the constructor
   * @param atMs - the time of the command, in milliseconds since the Unix epoch
   * @returns when the command is replicated or has failed; at once when there is none. Never rejects: hosts of a failed command
   *   are tried again
   */
  async write(nowMs: number, atMs: number = nowMs): Promise<void> {
    this.#fill(nowMs);
    for (const key of this.#damping.calm(nowMs)) this.#behind.add(key);
    for (const [key, changedMs] of this.#unsettled) {
      if (nowMs - changedMs < settledMs) continue;
      this.#unsettled.delete(key);
      this.#behind.add(key);
    }
    if (this.#isWriting) return;
    const hasToken = this.#tokens >= 1;
    const command = this.#commandFor(hasToken ? this.#queued() : this.#urgent, atMs);
    if (command === undefined) return;
    if (hasToken) this.#tokens--;
    this.#isWriting = true;
    const isCommitted = await this.#propose(command);
    // The replicated records may be full. Repeating their refusal faster would only fill the log.
    this.#isEffective = isCommitted && command.put.slice(-1).every(({ key }) => this.#deps.agreed(key));
    this.#isWriting = false;
    if (!isCommitted) for (const { key } of command.put) this.#updateUrgency(key);
  }

  *#queued(): Generator<string> {
    yield* this.#urgent;
    yield* this.#behind;
  }

  /**
   * Like {@link write} for one host, but regardless of the limit and of commands in flight for other hosts.
   *
   * @returns false if the command has failed, so that the host waits for a later one
   */
  async commit(key: string, atMs: number): Promise<boolean> {
    // A change that undoes a command in flight equals the replicated record until that command is applied.
    const earlier = this.#inFlight.get(key);
    if (earlier !== undefined) await earlier;
    const command = this.#commandFor([key], atMs);
    return command === undefined || (await this.#propose(command));
  }

  async #propose(command: HostsCommand): Promise<boolean> {
    const keys = [...command.put.map(({ key }) => key), ...command.forget];
    const sent = this.#send(command);
    for (const key of keys) this.#inFlight.set(key, sent);
    const isCommitted = await sent;
    for (const key of keys) {
      if (this.#inFlight.get(key) === sent) this.#inFlight.delete(key);
      // Compare the host again. Even a successful command has no effect on a record that has a later time, which a broker with
      // a fast clock may have written.
      this.#behind.add(key);
    }
    return isCommitted;
  }

  async #send(command: HostsCommand): Promise<boolean> {
    try {
      await this.#deps.propose(command);
      this.#writes++;
      return true;
    } catch {
      // No leader, or no majority: the next command tries again.
      this.#failures++;
      return false;
    }
  }

  stats(): HostWriterStats {
    return {
      writes: this.#writes,
      failures: this.#failures,
      behind: this.#behind.size,
      flapping: this.#damping.flapping,
    };
  }

  #fill(nowMs: number): void {
    const { size } = this.#behind;
    this.#backlog = size < this.#hostsPerWrite || !this.#isEffective ? 0 : Math.max(this.#backlog, size);
    const perMinute = Math.max(this.#perMinute, this.#backlog / this.#hostsPerWrite / backlogMinutes);
    const gained = (Math.max(0, nowMs - this.#filledMs) * perMinute) / 60_000;
    this.#tokens = Math.min(this.#burst, this.#tokens + gained);
    this.#filledMs = nowMs;
  }

  /** Takes hosts off the queue, and returns the command for those whose records differ. */
  #commandFor(keys: Iterable<string>, atMs: number): HostsCommand | undefined {
    const put: HostRecord[] = [];
    const forget: string[] = [];
    let compared = 0;
    for (const key of keys) {
      if (put.length + forget.length >= this.#hostsPerWrite || compared++ >= comparedMax) break;
      this.#behind.delete(key);
      this.#urgent.delete(key);
      const agreed = this.#deps.agreed(key);
      // Skip other brokers' hosts, unless they have no record yet: the new owner learns of a host only from its first record.
      if (agreed !== undefined && !this.#deps.isOwn(key)) continue;
      const host = this.#deps.host(key);
      if (host === undefined) {
        this.#damping.forget(key);
        if (agreed !== undefined) forget.push(key);
        continue;
      }
      const record = this.#wanted(host, agreed);
      if (agreed === undefined || !isSameRecord(record, agreed)) put.push(record);
    }
    return put.length + forget.length === 0 ? undefined : { atMs, put, forget };
  }

  /** The record to write. A flapping host keeps the state of its last record, with some exceptions. */
  #wanted(host: Host, agreed: HostRecord | undefined): HostRecord {
    if (!this.#damping.isFlapping(host.key)) return recordOf(host);
    if (agreed === undefined || this.#overridesDamping(host, agreed)) return recordOf(host, true);
    const { state, sinceMs, reason } = agreed;
    return { ...recordOf(host, true), state, sinceMs, reason };
  }

  /** Only `down` and `degraded` are damped, until the host becomes worse, settles in another state, or resumes its reports (P10). */
  #overridesDamping({ key, state, reporting }: Host, agreed: HostRecord): boolean {
    // Stalls of the broker itself make hosts suspect, and other brokers must not go on showing that.
    if (agreed.state === "suspect" || agreed.state === "healthy") return true;
    if (state === agreed.state) return false;
    const hasReturned =
      agreed.state === "down" && agreed.reason !== failedCheckReason && reporting?.is === "regular";
    return isWorse(state, agreed.state) || hasReturned || !this.#unsettled.has(key);
  }
}
