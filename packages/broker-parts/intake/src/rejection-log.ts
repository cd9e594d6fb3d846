import type { HistogramRejection } from "./histograms/histogram-series.ts";
import type { Rejection } from "./reason.ts";
import {
  addAt,
  type RejectionDetail,
  type RejectionEntry,
  type Sender,
  senderOf,
  stillKept,
} from "./rejection-entry.ts";
import { RejectionSummary } from "./rejection-summary.ts";

/** Beyond `namedEntries`, a sender gets only one more entry for each cause and protocol. */
const limits = { senders: 500, namedEntries: 16, nameLength: 128, messageLength: 300 } as const;
const unknownSender: Sender = { protocol: "mon" };

/**
 * Records every write that is refused, rejected or marked as an outlier, whatever its protocol. It keeps an entry until an hour
 * after its last rejection, in a few megabytes at most.
 */
export class RejectionLog {
  readonly #now: () => number;
  /** Ordered by the time of the last rejection, oldest first. */
  readonly #senders = new Map<string, RejectionEntry[]>();
  readonly #summary = new RejectionSummary();
  readonly #totals = new Map<string, Pick<RejectionEntry, "protocol" | "cause" | "count">>();

  /** @param now - milliseconds since the Unix epoch */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Records the rejections of an outcome. */
  add(
    rejections: readonly (Rejection | HistogramRejection)[],
    { protocol, address = "" }: Sender = unknownSender,
  ): void {
    let count = 0;
    for (let i = 0; i < rejections.length; i++) {
      const { reason, hostId, name, message } = rejections[i]!;
      const next = rejections[i + 1];
      count++;
      // A host at its series limit has thousands of consecutive rejections of one metric.
      if (next?.reason === reason && next.hostId === hostId && next.name === name) continue;
      this.record(reason, count, { protocol, address, hostId, name, message });
      count = 0;
    }
  }

  /** Records rejections of any cause. The cause and the protocol become labels, so senders must not be able to choose them. */
  record(cause: string, count: number, detail: Sender & RejectionDetail): void {
    const { protocol, address = "", hostId = "", name = "", message } = detail;
    const nowMs = this.#now();
    const entry = {
      cause,
      protocol,
      address: address.replace(/^::ffff:(?=\d+\.)/, ""),
      hostId: shortened(hostId, limits.nameLength),
      name: shortened(name, limits.nameLength),
      message: shortened(message, limits.messageLength),
      count,
      firstMs: nowMs,
      lastMs: nowMs,
    };
    const key = `${cause} ${protocol}`;
    this.#totals.set(key, { protocol, cause, count: (this.#totals.get(key)?.count ?? 0) + count });
    this.#summary.add(entry, nowMs);
    this.#addEntry(entry, nowMs);
  }

  /** Adds what {@link entries} and {@link summary} returned before a restart. Call it before anything is recorded. */
  restore({ entries, summary }: Readonly<Record<"entries" | "summary", readonly RejectionEntry[]>>): void {
    const nowMs = this.#now();
    for (const entry of stillKept(entries, nowMs).reverse()) this.#addEntry(entry, nowMs);
    for (const entry of stillKept(summary, nowMs)) this.#summary.add(entry, nowMs);
  }

  /** Returns an entry for each sender, cause, protocol and metric, the latest first. */
  entries(hostId?: string): RejectionEntry[] {
    const entries =
      hostId === undefined ? [...this.#senders.values()].flat() : (this.#senders.get(hostId) ?? []);
    return stillKept(entries, this.#now()).sort((a, b) => b.lastMs - a.lastMs);
  }

  /** Returns, for each cause and protocol, the entries of up to five senders, and one without host and address for all others. */
  summary(): RejectionEntry[] {
    return this.#summary.entries(this.#now());
  }

  /** Returns the counts since the log was created. */
  totals(): Pick<RejectionEntry, "protocol" | "cause" | "count">[] {
    return [...this.#totals.values()];
  }

  #addEntry(entry: RejectionEntry, nowMs: number): void {
    const sender = senderOf(entry);
    const entries = stillKept(this.#senders.get(sender) ?? [], nowMs);
    this.#senders.delete(sender);
    this.#senders.set(sender, entries);
    if (this.#senders.size > limits.senders) this.#senders.delete(this.#senders.keys().next().value!);
    const indexOf = (name: string): number =>
      entries.findIndex(
        (each) => each.name === name && each.cause === entry.cause && each.protocol === entry.protocol,
      );
    const index = indexOf(entry.name);
    if (index >= 0 || entries.length < limits.namedEntries) addAt(entries, index, entry);
    else addAt(entries, indexOf(""), { ...entry, name: "" });
  }
}

/** Copies the start of a long string, because V8 keeps the whole string in memory for a slice of it. */
function shortened(text: string, lengthMax: number): string {
  return (text.length > lengthMax ? [...text.slice(0, lengthMax)].join("") : text).toWellFormed();
}
