import { monotonicNow } from "@mon/base/internal";
import type { ReportResponse } from "@mon/proto";
import type { Clock, Timer } from "./clock.ts";
import { BrokerConnection } from "./connection.ts";
import { ClientError } from "./errors.ts";
import type { ResolvedOptions } from "./options.ts";
import { reportStream } from "./report-stream.ts";
import type { Batch, ReportLane, ReportSession } from "./session.ts";
import type { Settlement } from "./settlement.ts";
import { SilenceWatch } from "./silence-watch.ts";

/** How long a broker may take to end a stream that the client has closed. */
const drainTimeoutMs = 1_000;

/** Why a link ended. */
export interface LinkEnd {
  /** "released" when the broker or the client closed it gracefully, "failed" otherwise. */
  readonly why: "released" | "failed";
  /** The error of a failed link. */
  readonly error?: ClientError;
}

export interface LinkDeps {
  readonly broker: string;
  readonly options: ResolvedOptions;
  readonly session: ReportSession;
  readonly lane: ReportLane;
  readonly clock: Clock;
  /** Ends the link immediately. */
  readonly signal: AbortSignal;
  readonly onConnected: (connection: BrokerConnection) => void;
  readonly onSettled: (settlement: Settlement) => void;
  /** Called when the broker is silent. The signal is aborted when it answers again or the link ends. */
  readonly onSilent: (signal: AbortSignal) => void;
}

/**
 * One connection with one `Report` stream. It takes batches from its lane as fast as the window and the transport allow, and
 * passes their outcomes back. When the link ends, batches without an outcome are queued again.
 */
export class Link {
  readonly #deps: LinkDeps;
  readonly #abort = new AbortController();
  readonly #silence: SilenceWatch;
  #connection: BrokerConnection | undefined;
  #wake: PromiseWithResolvers<void> = Promise.withResolvers();
  #state: "open" | "draining" | "ended" = "open";
  #failure: ClientError | undefined;
  #ackTimer: Timer | undefined;
  #wakeTimer: Timer | undefined;
  #drainTimer: Timer | undefined;

  constructor(deps: LinkDeps) {
    this.#deps = deps;
    const { clock, options, lane, onSilent } = deps;
    this.#silence = new SilenceWatch({
      clock,
      timeoutMs: options.silenceTimeoutMs,
      isOwed: () => this.#connection === undefined || lane.underWay.size > 0,
      ask: () => this.#connection?.ping(() => this.#silence.heard()),
      onSilent,
    });
  }

  /** The broker's address, as given. */
  get broker(): string {
    return this.#deps.broker;
  }

  /** Sends what is due; call it after each change of the session. */
  wake(): void {
    this.#wake.resolve();
  }

  /** Sends nothing more, waits for outstanding outcomes, and ends. */
  drain(): void {
    if (this.#state !== "open") return;
    this.#state = "draining";
    this.wake();
    this.#endWhenDrained();
  }

  /** Ends immediately with this error. */
  leave(reason: ClientError): void {
    this.#failure ??= reason;
    this.#abort.abort();
  }

  /** Connects and carries reports until the link ends. Never rejects. Call it once. */
  async run(): Promise<LinkEnd> {
    const { broker, options, session, lane, clock, signal } = this.#deps;
    const onAbort = (): void => this.#abort.abort();
    signal.addEventListener("abort", onAbort, { once: true });
    if (signal.aborted) onAbort();
    this.#silence.expectAnswer();
    try {
      const connection = await BrokerConnection.open(broker, options, {
        clock,
        signal: this.#abort.signal,
        onGoAway: () => this.drain(),
      });
      this.#connection = connection;
      this.#silence.heard();
      this.#deps.onConnected(connection);
      this.#armAckTimer();
      const outcomes = reportStream(connection, this.#batches(), options, this.#abort.signal);
      for await (const response of outcomes) this.#settle(response);
      return { why: "released" };
    } catch (error) {
      if (this.#failure !== undefined) return { why: "failed", error: this.#failure };
      if (this.#state === "draining") return { why: "released" };
      return { why: "failed", error: ClientError.from(error, broker) };
    } finally {
      this.#state = "ended";
      signal.removeEventListener("abort", onAbort);
      this.#silence.stop();
      for (const timer of [this.#ackTimer, this.#wakeTimer, this.#drainTimer]) timer?.clear();
      session.disconnect(lane);
      this.wake();
      await this.#connection?.close();
    }
  }

  /** Batches for the stream; ends when the link drains, which closes the sending side. */
  async *#batches(): AsyncGenerator<Batch> {
    const { session, lane, clock } = this.#deps;
    // The transport may pull once more after the link has ended; that batch would be lost.
    while (this.#state === "open") {
      const batch = session.next(monotonicNow(clock), lane);
      if (batch !== undefined) {
        this.#silence.expectAnswer();
        yield batch;
        continue;
      }
      this.#wake = Promise.withResolvers();
      this.#armWakeTimer();
      await this.#wake.promise;
    }
  }

  #settle({ sequence, outcome }: ReportResponse): void {
    const { broker, session, lane, clock } = this.#deps;
    this.#silence.heard();
    const settlement =
      outcome === undefined ? undefined : session.settle(sequence, outcome, monotonicNow(clock), lane);
    if (settlement === undefined) {
      const text = `the broker answered batch ${sequence}, which is not in flight or has no outcome`;
      throw new ClientError("CLIENT_PROTOCOL", text, { broker });
    }
    this.#deps.onSettled(settlement);
    this.wake();
    if (this.#state === "draining") this.#endWhenDrained();
  }

  #endWhenDrained(): void {
    if (this.#deps.lane.underWay.size > 0 || this.#drainTimer !== undefined) return;
    this.#drainTimer = this.#deps.clock.setTimeout(() => this.#abort.abort(), drainTimeoutMs);
  }

  /** Wakes when refused reports are due or the linger time of the first report has passed. */
  #armWakeTimer(): void {
    const { session, lane, clock } = this.#deps;
    this.#wakeTimer?.clear();
    const atMs = session.wakeAtMs(lane);
    if (atMs === undefined) return;
    this.#wakeTimer = clock.setTimeout(() => this.wake(), Math.max(1, atMs - monotonicNow(clock)));
  }

  /** Enforces the ack timeout with a single timer that checks the session when it fires, rather than with one timer per batch. */
  #armAckTimer(): void {
    const { broker, options, lane, clock } = this.#deps;
    const sinceMs = lane.unackedSinceMs ?? monotonicNow(clock);
    const waitMs = Math.max(1, sinceMs + options.ackTimeoutMs - monotonicNow(clock));
    this.#ackTimer = clock.setTimeout(() => {
      const unackedMs = monotonicNow(clock) - (lane.unackedSinceMs ?? monotonicNow(clock));
      if (unackedMs < options.ackTimeoutMs) return this.#armAckTimer();
      const text = `no outcome within ${options.ackTimeoutMs} ms, with ${lane.underWay.size} batches in flight`;
      this.leave(new ClientError("CLIENT_ACK_TIMEOUT", text, { broker }));
    }, waitMs);
  }
}
