import { EventEmitter } from "node:events";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Client, createClient as createCalls } from "@connectrpc/connect";
import { monotonicNow, type Random } from "@mon/base/internal";
import {
  ClaimService,
  MetadataService,
  MonitorService,
  type RegisterResponse,
  type Rejection,
  type ScrapeAgentSchema,
  ScrapeGroupService,
  TargetService,
} from "@mon/proto";
import { BrokerRotation } from "./backoff.ts";
import type { ClaimCall } from "./claim-call.ts";
import { type Clock, pause, systemClock, systemRandom, type Timer } from "./clock.ts";
import { BrokerConnection } from "./connection.ts";
import { Descriptions, type MetricDescription } from "./descriptions.ts";
import { abortError, ClientError } from "./errors.ts";
import { type ShareRequest, type ShareResponse, sendGroupHeartbeat } from "./group-heartbeat.ts";
import type { Count, LedgerSnapshot } from "./ledger.ts";
import { Link, type LinkEnd } from "./link.ts";
import { machineHeaders } from "./machine.ts";
import { type ClientOptions, type ResolvedOptions, resolveOptions } from "./options.ts";
import { OwnerRoutes } from "./owner-routes.ts";
import { Placement } from "./placement.ts";
import { Presence, type PresenceCalls, type Registration } from "./presence.ts";
import { RefusalPatience } from "./refusal-patience.ts";
import { type AnySampleInput, decodeHostId, type ReportInput, reportBytes } from "./report-bytes.ts";
import {
  type DropReason,
  type EncodedReport,
  type Mark,
  type PushResult,
  ReportSession,
  type Route,
} from "./session.ts";
import type { Settlement } from "./settlement.ts";

/** A part of the list of an agent's scrape targets. */
export type TargetReport = MessageInitShape<typeof ScrapeAgentSchema>;

/** The state of a client. It advances in this order and never goes back. */
export type ClientState = "idle" | "running" | "stopping" | "stopped";

/**
 * The events of a client. Listeners are called asynchronously, after the current operation. A listener that throws ends the
 * process, as with any event emitter, but cannot corrupt the client's state.
 */
export interface MonClientEvents {
  /** A broker is connected. */
  connected: [{ readonly broker: string }];
  /** A connection ended, or an attempt failed. `error` is missing when the broker closed it gracefully. */
  disconnected: [
    {
      readonly broker: string;
      readonly error: ClientError | undefined;
      readonly retryMs: number | undefined;
    },
  ];
  /** The scraped reports of a broker's hosts now go to it directly, or a connection for that has ended or failed. */
  route: [{ readonly broker: string; readonly isDirect: boolean; readonly error?: ClientError | undefined }];
  /** A broker rejected samples or reports permanently. The counts are complete, but `rejections` lists at most 1,000. */
  rejected: [
    { readonly samples: number; readonly reports: number; readonly rejections: readonly Rejection[] },
  ];
  /** The client dropped reports. Drops of the same reason within one turn of the event loop are one event. */
  dropped: [{ readonly reason: DropReason; readonly reports: number; readonly samples: number }];
}

/** The longest time between two checks of the client's placement, in milliseconds. */
const followMsMax = 3_600_000;

const leaveRetryMs = 250;

/** Collaborators that a test may replace. */
export interface ClientDeps {
  readonly clock?: Clock;
  readonly random?: Random;
}

interface Waiter {
  readonly mark: Mark;
  readonly resolve: () => void;
}

interface RegistrationWaiter {
  readonly hostId: string;
  readonly resolve: (response: RegisterResponse) => void;
  readonly reject: (error: Error) => void;
}

/**
 * Sends reports to brokers: buffers them, sends numbered batches on a stream, retries what has no outcome, fails over. Scraped
 * reports of many hosts go to their owners on further streams.
 *
 *     idle ─start▶ running ─stop▶ stopping ─▶ stopped
 *       └───────────────stop────────────────────▲
 *
 * `report` works in every state: before `start` it fills the buffer, after `stop` it drops.
 */
export class MonClient extends EventEmitter<MonClientEvents> implements AsyncDisposable {
  readonly #options: ResolvedOptions;
  readonly #clock: Clock;
  readonly #session: ReportSession;
  readonly #rotation: BrokerRotation;
  readonly #patience: RefusalPatience;
  readonly #presence: Presence;
  readonly #descriptions: Descriptions;
  readonly #placement = new Placement();
  readonly #routes: OwnerRoutes;
  readonly #halt = new AbortController();
  /** The running probes, by broker. */
  readonly #probes = new Map<string, Promise<boolean>>();
  readonly #flushes = new Set<Waiter>();
  readonly #registrations = new Set<RegistrationWaiter>();
  readonly #drops = new Map<DropReason, { reports: number; samples: number }>();
  #state: ClientState = "idle";
  #broker: string | undefined;
  #clusterId = "";
  #link: Link | undefined;
  #targetCalls: Client<typeof TargetService> | undefined;
  #groupCalls: Client<typeof ScrapeGroupService> | undefined;
  #claimCalls: Client<typeof ClaimService> | undefined;
  #followTimer: Timer | undefined;
  #running: Promise<void> = Promise.resolve();
  #stopping: Promise<void> | undefined;

  /** @throws {RangeError} for an option that is missing or out of range */
  constructor(options: ClientOptions, deps: ClientDeps = {}) {
    super();
    const resolved = resolveOptions(options);
    this.#options = { ...resolved, headers: { ...machineHeaders(), ...resolved.headers } };
    this.#clock = deps.clock ?? systemClock;
    this.#session = new ReportSession(this.#options);
    const random = deps.random ?? systemRandom;
    this.#rotation = new BrokerRotation(
      this.#options.brokers,
      this.#options.backoffMsMin,
      this.#options.backoffMsMax,
      random,
    );
    this.#patience = new RefusalPatience(random);
    this.#presence = new Presence(this.#clock);
    this.#descriptions = new Descriptions(this.#clock);
    this.#routes = new OwnerRoutes({
      options: this.#options,
      session: this.#session,
      clock: this.#clock,
      random,
      signal: this.#halt.signal,
      placement: this.#placement,
      mainBroker: () => this.#broker,
      refreshRing: () => this.#refreshRing(),
      verify: (connection) => this.#verify(connection),
      onSettled: (settlement) => this.#noteOutcome(settlement),
      onChange: (change) => {
        this.#link?.wake();
        this.#emitLater("route", change);
      },
    });
  }

  /** The state of the client. */
  get state(): ClientState {
    return this.#state;
  }

  /** The connected broker; undefined while there is none. */
  get broker(): string | undefined {
    return this.#broker;
  }

  /** Counters of all reports and samples; exact at any time. */
  get ledger(): LedgerSnapshot {
    return this.#session.ledger;
  }

  /** Encoded bytes of the reports in the buffer. */
  get bufferedBytes(): number {
    return this.#session.bufferedBytes;
  }

  /**
   * Starts to connect, retries until `stop`, and returns immediately. Does nothing when the client runs already.
   *
   * @throws {ClientError} CLIENT_STOPPED after `stop`
   */
  start(): void {
    if (this.#state === "running") return;
    if (this.#state !== "idle") throw stopped();
    this.#state = "running";
    this.#running = this.#run();
  }

  /**
   * Adds a report to the buffer and returns immediately. The report is encoded before this returns, so the caller may change
   * it afterwards. O(samples), and O(samples × log samples) when they come unsorted.
   *
   * @returns "buffered"; "displaced" if the buffer was full and this report replaced the oldest waiting ones; or "dropped" if
   * it is larger than a message, the whole buffer is in flight, or the client is stopped
   * @throws {TypeError | RangeError} naming the invalid field; the report is then not counted
   */
  report(report: ReportInput<AnySampleInput>): PushResult {
    return this.reportEncoded(reportBytes(report, this.#clock.now()));
  }

  /**
   * Like `report`, for a report that is already encoded.
   *
   * @param onDone - called when the report leaves the buffer; it must not call the client. If the client stops first, the report is not
   * counted as dropped, and the caller must keep it.
   * @internal
   */
  reportEncoded(encoded: EncodedReport, onDone?: () => void): PushResult {
    if (this.#state === "stopping" || this.#state === "stopped") {
      this.#session.countDropped(encoded.samples);
      this.#noteDrop("stopped", { reports: 1, samples: encoded.samples });
      return "dropped";
    }
    const { result, dropped, lane } = this.#session.push(
      encoded,
      monotonicNow(this.#clock),
      onDone,
      this.#routeOf(encoded),
    );
    if (dropped.reports > 0)
      this.#noteDrop(this.#session.fits(encoded) ? "buffer-full" : "too-large", dropped);
    if (result === "displaced") this.#resolveFlushes();
    if (lane === this.#session.main) this.#link?.wake();
    else this.#routes.wake(lane);
    return result;
  }

  /**
   * Counts reports that were lost before they reached the client, so that the ledger and the heartbeats include them.
   *
   * @internal
   */
  countDropped({ reports, samples }: Count): void {
    this.#session.countDropped(samples, reports);
  }

  /**
   * Waits until every report so far is acked, rejected or dropped, and skips the linger time. Concurrent calls are allowed.
   *
   * @throws an error named "AbortError" when the signal fires; no report is lost
   */
  async flush({ signal }: { signal?: AbortSignal } = {}): Promise<void> {
    if (signal?.aborted) throw abortError(signal);
    const mark = this.#session.mark();
    this.#link?.wake();
    this.#routes.wake();
    if (mark.remaining === 0) return;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const waiter: Waiter = { mark, resolve };
    const onAbort = (): void => reject(abortError(signal as AbortSignal)); // Only a signal calls this.
    this.#flushes.add(waiter);
    signal?.addEventListener("abort", onAbort, { once: true });
    try {
      await promise;
    } finally {
      this.#flushes.delete(waiter);
      this.#session.unmark(mark);
      signal?.removeEventListener("abort", onAbort);
    }
  }

  /**
   * Registers the agent of a host, on this connection and on each later one, and sends its heartbeats at the interval that the
   * broker asks for. The broker's limits apply from then on where they are lower than the client's.
   *
   * @returns the broker's answer; waits for a connection when there is none
   * @throws {ClientError} CLIENT_STREAM_FAILED when the broker refuses the call; CLIENT_STOPPED
   * @throws {RangeError} beyond 1,000 hosts
   * @throws an error named "AbortError" when the signal fires; the host is still registered on later connections
   */
  async register(
    registration: Registration,
    { signal }: { signal?: AbortSignal } = {},
  ): Promise<RegisterResponse> {
    if (this.#state === "stopping" || this.#state === "stopped") throw stopped();
    if (signal?.aborted) throw abortError(signal);
    const { hostId } = registration;
    this.#presence.add(registration);
    const { promise, resolve, reject } = Promise.withResolvers<RegisterResponse>();
    const waiter: RegistrationWaiter = { hostId, resolve, reject };
    const onAbort = (): void => reject(abortError(signal as AbortSignal)); // Only a signal calls this.
    this.#registrations.add(waiter);
    signal?.addEventListener("abort", onAbort, { once: true });
    const broker = this.#broker;
    if (broker !== undefined) {
      this.#presence.announce(hostId).then(
        (response) => response !== undefined && this.#noteRegistered(hostId, response),
        // A call that failed with its connection is repeated on the next one.
        (error: unknown) => this.#broker === broker && reject(ClientError.from(error, broker)),
      );
    }
    try {
      return await promise;
    } finally {
      this.#registrations.delete(waiter);
      signal?.removeEventListener("abort", onAbort);
    }
  }

  /**
   * Sends the type, help text and unit of metrics, which brokers serve at `/api/v1/metadata`. Call it as often as you report: each
   * description is sent once in ten minutes, in the background and without an acknowledgement. Beyond 50,000, further ones are ignored.
   */
  describe(metrics: Iterable<MetricDescription>): void {
    this.#descriptions.add(metrics);
  }

  /**
   * Sends the list of a scraper's targets, which brokers serve at `/api/v1/targets`. The list is neither buffered nor retried, and nothing is
   * sent while no broker is connected. Repeat the call at least once a minute, and after the event `connected`.
   *
   * @throws {ConnectError} if the broker refuses a part
   */
  async reportTargets(
    parts: readonly TargetReport[],
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<void> {
    const calls = this.#targetCalls;
    const { headers, ackTimeoutMs: timeoutMs } = this.#options;
    for (const [part, agent] of parts.entries())
      await calls?.reportTargets(
        { agent, part, hasMore: part < parts.length - 1 },
        { ...options, headers, timeoutMs },
      );
  }

  /**
   * Asks the connected broker for the agent's share of its scrape group.
   *
   * @internal
   */
  shareTargets(heartbeat: ShareRequest, timeoutMs: number): Promise<ShareResponse> {
    return sendGroupHeartbeat(this.#groupCalls, heartbeat, { headers: this.#options.headers, timeoutMs });
  }

  /**
   * Makes a call of `ClaimService` to the connected broker. It resolves to undefined if there is none.
   *
   * @internal
   */
  async callClaims<Result>(call: ClaimCall<Result>, timeoutMs: number): Promise<Result | undefined> {
    return this.#claimCalls && (await call(this.#claimCalls, { headers: this.#options.headers, timeoutMs }));
  }

  /**
   * Tells a broker that the agents of the registered hosts stop gracefully, and ends their heartbeats. It gives up after the timeout.
   *
   * @internal
   */
  async announceStop(timeoutMs: number): Promise<void> {
    const ended = new AbortController();
    const attempts = async (): Promise<void> => {
      while (!ended.signal.aborted && !(await this.#presence.leave()))
        await pause(this.#clock, leaveRetryMs, ended.signal);
    };
    await Promise.race([attempts(), pause(this.#clock, timeoutMs, ended.signal)]);
    ended.abort();
  }

  /**
   * Accepts no more reports, waits up to `stopTimeoutMs` for the outcomes of those in the buffer, drops the rest and closes the
   * connection. Never rejects; safe in every state, and a second call waits for the first.
   */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  /** Calls `stop`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #stop(): Promise<void> {
    const wasRunning = this.#state === "running";
    this.#state = "stopping";
    if (wasRunning) {
      const deadline = this.#clock.setTimeout(() => this.#halt.abort(), this.#options.stopTimeoutMs);
      await this.flush({ signal: this.#halt.signal }).catch(() => {}); // What is left at the deadline is dropped below.
      this.#link?.drain();
      if (this.#broker === undefined) this.#halt.abort();
      await Promise.all([this.#running, this.#routes.close()]);
      deadline.clear();
    }
    this.#halt.abort();
    const left = this.#session.abandon();
    if (left.reports > 0) this.#noteDrop("stopped", left);
    this.#resolveFlushes();
    for (const waiter of this.#registrations) waiter.reject(stopped());
    this.#state = "stopped";
  }

  /** Runs one link after another until the client stops. */
  async #run(): Promise<void> {
    const { signal } = this.#halt;
    while (!signal.aborted) {
      const broker = this.#rotation.current;
      const link = new Link({
        broker,
        options: this.#options,
        session: this.#session,
        lane: this.#session.main,
        clock: this.#clock,
        signal,
        onConnected: (connection) => this.#noteConnected(broker, connection),
        onSettled: (settlement) => this.#noteSettled(link, settlement),
        onSilent: (silence) => void this.#probeOtherBrokers(link, silence),
      });
      this.#link = link;
      const end = await link.run();
      this.#link = undefined;
      this.#broker = undefined;
      this.#presence.disconnect();
      this.#descriptions.disconnect();
      this.#targetCalls = this.#groupCalls = this.#claimCalls = undefined;
      this.#followTimer?.clear();
      if (end.why === "failed") this.#placement.shun(broker, monotonicNow(this.#clock));
      const isLast = signal.aborted || (this.#state === "stopping" && this.#session.bufferedReports === 0);
      const retryMs = isLast ? undefined : this.#rotation.retry(end.why);
      this.#noteDisconnected(broker, end, retryMs);
      if (retryMs === undefined) return;
      await pause(this.#clock, retryMs, signal);
    }
  }

  /** Probes the other brokers while the current one is silent, and moves to the first that answers. */
  async #probeOtherBrokers(link: Link, silence: AbortSignal): Promise<void> {
    const { silenceTimeoutMs } = this.#options;
    while (!silence.aborted) {
      for (const other of this.#rotation.others) {
        const isAnswered = await this.#probe(other);
        if (silence.aborted) return;
        if (!isAnswered) continue;
        this.#rotation.tryNext(other);
        const text = `${link.broker} said nothing for ${silenceTimeoutMs} ms, and ${other} answers`;
        link.leave(new ClientError("CLIENT_PING_TIMEOUT", text, { broker: link.broker }));
        return;
      }
      await pause(this.#clock, silenceTimeoutMs, silence);
    }
  }

  /**
   * Returns whether a broker answers within the silence timeout. The attempt continues if its result is no longer needed, because a
   * broker reports an abandoned TLS handshake as a client that does not trust its certificate.
   */
  async #probe(broker: string): Promise<boolean> {
    // A derived signal keeps Node from warning about many listeners on one.
    const deps = { clock: this.#clock, signal: AbortSignal.any([this.#halt.signal]), onGoAway: () => {} };
    const probe =
      this.#probes.get(broker) ??
      BrokerConnection.isAnswered(broker, this.#options, deps).finally(() => this.#probes.delete(broker));
    this.#probes.set(broker, probe);
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const timer = this.#clock.setTimeout(() => resolve(false), this.#options.silenceTimeoutMs);
    return await Promise.race([probe, promise]).finally(() => timer.clear());
  }

  #noteConnected(broker: string, connection: BrokerConnection): void {
    this.#broker = broker;
    this.#emitLater("connected", { broker });
    this.#presence.connect(this.#callsOf(connection), (hostId, response) =>
      this.#noteRegistered(hostId, response),
    );
    const calls = createCalls(MetadataService, connection.transport);
    const options = { headers: this.#options.headers, timeoutMs: this.#options.ackTimeoutMs };
    this.#descriptions.connect((metrics) => calls.describeMetrics({ metrics }, options));
    this.#targetCalls = createCalls(TargetService, connection.transport);
    this.#groupCalls = createCalls(ScrapeGroupService, connection.transport);
    this.#claimCalls = createCalls(ClaimService, connection.transport);
  }

  #callsOf(connection: BrokerConnection): PresenceCalls {
    const calls = createCalls(MonitorService, connection.transport);
    const options = { headers: this.#options.headers, timeoutMs: this.#options.ackTimeoutMs };
    return {
      register: ({ hostId, agentName, agentVersion, metadata }) =>
        calls.register({ hostId, agentName, agentVersion, metadata: { ...metadata } }, options),
      heartbeat: (hostId, isLast = false) => {
        const senderTimeMs = BigInt(Math.round(this.#clock.now()));
        const reportsDropped = BigInt(this.ledger.reports.dropped);
        return calls.heartbeat({ hostId, senderTimeMs, reportsDropped, isLast }, options);
      },
    };
  }

  #routeOf({ scraped, bytes }: EncodedReport): Route | undefined {
    if (scraped !== true || !this.#options.preferOwner) return undefined;
    const hostId = decodeHostId(bytes);
    return { hostId, lane: this.#routes.laneOf(hostId) };
  }

  /** Checks an owner. Behind NAT, its advertised address may lead to a broker of another cluster. */
  async #verify(connection: BrokerConnection): Promise<void> {
    const response = await this.#presence.ask(this.#callsOf(connection));
    if (response === undefined) throw stopped();
    if (response.clusterId === this.#clusterId) return;
    const broker = connection.authority;
    throw new ClientError("CLIENT_CONNECT_FAILED", `${broker} is not a member of the cluster`, { broker });
  }

  #refreshRing(): void {
    this.#presence.ask().then(
      (response) => response !== undefined && this.#learn(response),
      () => {}, // An outdated ring only causes forwarding, until the next attempt.
    );
  }

  #learn(response: RegisterResponse): void {
    this.#session.narrow({ samplesMax: response.samplesMax, messageBytesMax: response.messageBytesMax });
    const { protocol } = new URL(this.#rotation.current);
    this.#rotation.learn(response.brokerAddresses.map((address) => `${protocol}//${address}`));
    if (!this.#options.preferOwner) return;
    this.#clusterId = response.clusterId;
    this.#placement.learn(response.ring, protocol);
    this.#routes.plan();
  }

  #noteRegistered(hostId: string, response: RegisterResponse): void {
    this.#learn(response);
    if (this.#options.preferOwner) this.#follow();
    for (const waiter of this.#registrations) {
      if (waiter.hostId === hostId) waiter.resolve(response);
    }
  }

  /** Moves to the broker that owns the reports, now and when the owner changes. */
  #follow(): void {
    this.#followTimer?.clear();
    const link = this.#link;
    const { hostId } = this.#presence;
    // An answer may come after its connection has gone.
    if (link === undefined || this.#broker === undefined || hostId === undefined) return;
    const place = this.#placement.of(hostId, this.#clock.now(), monotonicNow(this.#clock));
    const isKnown = this.#rotation.prefer(place?.broker);
    if (place === undefined) return;
    this.#followTimer = this.#clock.setTimeout(() => this.#follow(), Math.min(place.forMs, followMsMax));
    if (isKnown && place.broker !== this.#broker) link.drain();
  }

  #noteSettled(link: Link, settlement: Settlement): void {
    this.#rotation.succeed();
    const isRefused = this.#patience.isOver(settlement, monotonicNow(this.#clock));
    if (isRefused && this.#rotation.others.length > 0) {
      const text = `${link.broker} refuses all reports for now: trying another broker`;
      link.leave(new ClientError("CLIENT_REFUSED", text, { broker: link.broker }));
    }
    this.#noteOutcome(settlement);
  }

  #noteOutcome(settlement: Settlement): void {
    const { reports, samples } = settlement.rejected;
    if (reports > 0 || samples > 0) {
      this.#emitLater("rejected", { reports, samples, rejections: settlement.rejections });
    }
    this.#resolveFlushes();
  }

  #noteDisconnected(broker: string, end: LinkEnd, retryMs: number | undefined): void {
    const error = this.#halt.signal.aborted ? undefined : end.error;
    this.#emitLater("disconnected", { broker, error, retryMs });
  }

  #noteDrop(reason: DropReason, count: Count): void {
    const pending = this.#drops.get(reason);
    if (pending !== undefined) {
      pending.reports += count.reports;
      pending.samples += count.samples;
      return;
    }
    this.#drops.set(reason, { ...count });
    setImmediate(() => {
      const total = this.#drops.get(reason) ?? count;
      this.#drops.delete(reason);
      this.emit("dropped", { reason, reports: total.reports, samples: total.samples });
    });
  }

  #resolveFlushes(): void {
    for (const waiter of this.#flushes) {
      if (waiter.mark.remaining === 0) waiter.resolve();
    }
  }

  #emitLater<K extends "connected" | "disconnected" | "rejected" | "route">(
    name: K,
    event: MonClientEvents[K][0],
  ): void {
    // TypeScript cannot relate the event type to the arguments of `emit` through the type parameter K.
    queueMicrotask(() => (this.emit as (name: K, event: unknown) => boolean).call(this, name, event));
  }
}

/**
 * Builds a client. It does nothing until `start`.
 *
 * @throws {RangeError} for an option that is missing or out of range
 * @example
 * const client = createClient({ brokers: ["http://127.0.0.1:7400"] });
 * client.start();
 * client.report({ hostId: "web-1", samples: [{ name: "queue_length", value: 3 }] });
 * await client.stop();
 */
export function createClient(options: ClientOptions, deps: ClientDeps = {}): MonClient {
  return new MonClient(options, deps);
}

function stopped(): ClientError {
  return new ClientError("CLIENT_STOPPED", "the client is stopped");
}
