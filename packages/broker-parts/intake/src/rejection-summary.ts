import { addAt, type RejectionEntry, senderOf, stillKept } from "./rejection-entry.ts";

const namedSendersMax = 5;
/** A sender keeps its entry for this long after its last rejection, so that its alert ends before another takes its place. */
const reservedMs = 600_000;

/**
 * Sums up rejections for the status, metrics and alerts. For each cause and protocol, the first few senders have an entry each, and
 * all others share one without host and address. A failure of thousands of senders therefore raises few alerts, whose labels are
 * stable, and cannot hide another cause.
 */
export class RejectionSummary {
  readonly #entries = new Map<string, RejectionEntry[]>();

  add(entry: RejectionEntry, nowMs: number): void {
    const key = `${entry.cause} ${entry.protocol}`;
    const entries = stillKept(this.#entries.get(key) ?? [], nowMs);
    this.#entries.set(key, entries);
    const indexOf = (sender: string): number => entries.findIndex((each) => senderOf(each) === sender);
    const sender = senderOf(entry);
    const index = indexOf(sender);
    if (index >= 0 || (sender !== "" && makeRoom(entries, nowMs))) addAt(entries, index, entry);
    else addAt(entries, indexOf(""), { ...entry, hostId: "", address: "" });
  }

  entries(nowMs: number): RejectionEntry[] {
    return stillKept([...this.#entries.values()].flat(), nowMs);
  }
}

/** Returns whether another sender can be named, and evicts an idle one if that is necessary. */
function makeRoom(entries: RejectionEntry[], nowMs: number): boolean {
  const named = entries.filter((entry) => senderOf(entry) !== "");
  if (named.length < namedSendersMax) return true;
  const idle = named.find(({ lastMs }) => nowMs - lastMs > reservedMs);
  if (idle !== undefined) entries.splice(entries.indexOf(idle), 1);
  return idle !== undefined;
}
