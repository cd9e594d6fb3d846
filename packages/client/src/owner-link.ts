import { Backoff, monotonicNow, type Random } from "@mon/base/internal";
import { type Clock, pause } from "./clock.ts";
import type { BrokerConnection } from "./connection.ts";
import { ClientError } from "./errors.ts";
import { Link } from "./link.ts";
import type { ResolvedOptions } from "./options.ts";
import { RefusalPatience } from "./refusal-patience.ts";
import type { ReportLane, ReportSession } from "./session.ts";
import type { Settlement } from "./settlement.ts";

/** Whether the scraped reports of a broker's hosts go to it directly. Otherwise they go through the main connection. */
interface RouteChange {
  readonly broker: string;
  readonly isDirect: boolean;
  /** Why the connection has failed; missing if it was closed gracefully. */
  readonly error?: ClientError | undefined;
}

export interface OwnerLinkDeps {
  readonly options: ResolvedOptions;
  readonly session: ReportSession;
  readonly clock: Clock;
  readonly random: Random;
  /** Ends the connection immediately. */
  readonly signal: AbortSignal;
  /** Resolves if the broker belongs to the cluster of the main connection. */
  readonly verify: (connection: BrokerConnection) => Promise<void>;
  readonly onSettled: (settlement: Settlement) => void;
  readonly onChange: (change: RouteChange) => void;
}

/** The limits of the wait between two attempts. An address that the client can never reach costs an attempt every few minutes. */
const retry = { msMin: 1_000, msMax: 600_000 } as const;
/** A connection that has lasted this long resets the wait. */
const stableMs = 60_000;

/**
 * Keeps a connection to one owner. It has a lane only while that broker works, so no report waits for an attempt to connect. When the
 * connection ends, its reports without an outcome move to the main lane.
 */
export class OwnerLink {
  /** Resolves after {@link close}, when the connection has ended. It never rejects. */
  readonly ended: Promise<void>;
  readonly #broker: string;
  readonly #deps: OwnerLinkDeps;
  readonly #closing = new AbortController();
  #link: Link | undefined;
  #lane: ReportLane | undefined;

  constructor(broker: string, deps: OwnerLinkDeps) {
    this.#broker = broker;
    this.#deps = deps;
    this.ended = this.#run();
  }

  /** The lane for new reports; undefined while the broker takes none. */
  get lane(): ReportLane | undefined {
    return this.#lane;
  }

  wake(): void {
    this.#link?.wake();
  }

  /** Waits for the outcomes of the batches in flight, and does not connect again. */
  close(): void {
    this.#closing.abort();
    if (this.#lane !== undefined) this.#link?.drain();
    else this.#link?.leave(new ClientError("CLIENT_STOPPED", "the connection is no longer needed"));
  }

  async #run(): Promise<void> {
    const { clock, random, signal } = this.#deps;
    const stopped = AbortSignal.any([signal, this.#closing.signal]);
    const backoff = new Backoff({ ...retry, random });
    while (!stopped.aborted) {
      const beganMs = monotonicNow(clock);
      await this.#connect();
      if (monotonicNow(clock) - beganMs >= stableMs) backoff.reset();
      await pause(clock, backoff.next(), stopped);
    }
  }

  async #connect(): Promise<void> {
    const { options, session, clock, random, signal, verify, onSettled, onChange } = this.#deps;
    const broker = this.#broker;
    const lane = session.openLane();
    const patience = new RefusalPatience(random);
    const link: Link = new Link({
      broker,
      options,
      session,
      lane,
      clock,
      // A derived signal keeps Node from warning about many listeners on one.
      signal: AbortSignal.any([signal]),
      onConnected: (connection) =>
        void verify(connection).then(
          () => {
            if (this.#link !== link || this.#closing.signal.aborted) return;
            this.#lane = lane;
            onChange({ broker, isDirect: true });
          },
          (error: unknown) => link.leave(ClientError.from(error, broker)),
        ),
      onSettled: (settlement) => {
        if (patience.isOver(settlement, monotonicNow(clock)))
          link.leave(new ClientError("CLIENT_REFUSED", `${broker} refuses all reports for now`, { broker }));
        onSettled(settlement);
      },
      onSilent: () => {
        // An attempt to connect delays no report, and has its own timeout.
        if (this.#lane === undefined) return;
        const text = `${broker} said nothing for ${options.silenceTimeoutMs} ms`;
        link.leave(new ClientError("CLIENT_PING_TIMEOUT", text, { broker }));
      },
    });
    this.#link = link;
    const { error } = await link.run();
    this.#link = this.#lane = undefined;
    session.closeLane(lane);
    onChange({
      broker,
      isDirect: false,
      error: signal.aborted || this.#closing.signal.aborted ? undefined : error,
    });
  }
}
