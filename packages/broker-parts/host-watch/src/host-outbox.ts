import { freshMs } from "@mon/hostmgr/internal";
import type { HostEvent, HostEventOutcome } from "./host-event.ts";

/** Dependencies of {@link HostOutbox}. */
export interface HostOutboxDeps {
  /** The broker that watches a host; undefined while there is none. */
  readonly ownerOf: (key: string) => string | undefined;
  /** Sends events to a broker, which may be this one. The promise rejects if their outcomes are unknown. */
  readonly send: (nodeId: string, events: readonly HostEvent[]) => Promise<readonly HostEventOutcome[]>;
  readonly now: () => number;
  /**
   * Maximum number of pending events; the oldest is dropped above it. The default, 150,000, exceeds the size limit of a host
   * list.
   */
  readonly eventsMax?: number;
}

/** How long an event is retried, in milliseconds: longer than it takes until a dead broker's hosts have a new owner. */
const retryMsMax = 60_000;
/** Maximum weight of a message, where an event counts as 1. A handover has up to 60 KB, and any other event a few hundred bytes. */
const weightMax = 1_000;
const handoverWeight = 20;
/** A full outbox drops one of this many parts at once, because each search for the oldest entry of a map passes those deleted before. */
const droppedParts = 64;

interface PendingEvent {
  readonly id: string;
  readonly event: HostEvent;
  readonly sinceMs: number;
}

/**
 * Queues events for the brokers that watch the hosts. A newer event replaces a pending one of the same kind for the same host.
 * An undelivered event is retried with the host's current owner for a minute, and then dropped. That is safe because hosts keep
 * sending heartbeats and reports.
 */
export class HostOutbox {
  readonly #deps: HostOutboxDeps;
  /** The pending events, ordered by when each was last added. */
  readonly #pending = new Map<string, PendingEvent>();

  constructor(deps: HostOutboxDeps) {
    this.#deps = deps;
  }

  get size(): number {
    return this.#pending.size;
  }

  /** Queues an event without blocking. O(1). */
  add(event: HostEvent): void {
    const id = idOf(event);
    this.#pending.delete(id);
    const { now, eventsMax = 150_000 } = this.#deps;
    if (this.#pending.size >= eventsMax) this.#dropOldest(Math.ceil(eventsMax / droppedParts));
    this.#pending.set(id, { id, event, sinceMs: now() });
  }

  #dropOldest(count: number): void {
    const size = this.#pending.size - count;
    for (const id of this.#pending.keys()) {
      if (this.#pending.size <= size) return;
      this.#pending.delete(id);
    }
  }

  /** Sends all pending events, with one message in flight per broker. It never rejects, and must not be called concurrently. */
  async flush(): Promise<void> {
    const oldestMs = this.#deps.now() - retryMsMax;
    const byOwner = new Map<string, PendingEvent[]>();
    for (const [id, pending] of this.#pending) {
      const owner = this.#deps.ownerOf(pending.event.key);
      if (pending.sinceMs < oldestMs) this.#pending.delete(id);
      else if (owner !== undefined) {
        const events = byOwner.get(owner);
        if (events === undefined) byOwner.set(owner, [pending]);
        else events.push(pending);
      }
    }
    await Promise.all([...byOwner].map(([owner, events]) => this.#send(owner, events)));
  }

  async #send(owner: string, all: readonly PendingEvent[]): Promise<void> {
    for (const message of messagesOf(all)) {
      try {
        const outcomes = await this.#deps.send(
          owner,
          message.map(({ event }) => event),
        );
        for (const [at, pending] of message.entries()) {
          const { id } = pending;
          // An event that was added again meanwhile stays for the next flush.
          if (outcomes[at] !== "not owner" && this.#pending.get(id) === pending) this.#pending.delete(id);
        }
      } catch {
        // The broker is unreachable, or its version lacks this service. Its events stay pending.
        return;
      }
    }
  }
}

function idOf(event: HostEvent): string {
  return `${event.is} ${variantOf(event)} ${event.key}`;
}

/** Tells apart events of one kind and host that must not replace each other. */
function variantOf(event: HostEvent): string {
  switch (event.is) {
    case "sighting": {
      const { source, kind = "" } = event.sighting;
      return `${source} ${kind}`;
    }
    case "unseen":
      return event.source;
    case "report":
      if (event.report.isLast === true) return "last";
      return (event.report.delayMs ?? 0) > freshMs ? "old" : "";
    case "seriesLabels":
      return JSON.stringify([...event.labels]);
    case "identity":
      return JSON.stringify(event.identity);
    default:
      return "";
  }
}

function* messagesOf(all: readonly PendingEvent[]): Generator<readonly PendingEvent[], void> {
  let message: PendingEvent[] = [];
  let weight = 0;
  for (const pending of all) {
    message.push(pending);
    weight += pending.event.is === "handover" ? handoverWeight : 1;
    if (weight < weightMax) continue;
    yield message;
    message = [];
    weight = 0;
  }
  if (message.length > 0) yield message;
}
