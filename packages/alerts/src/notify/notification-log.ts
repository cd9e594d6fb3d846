import { SequentialMap } from "@mon/base/internal";

/** The last notification about one alert in one channel. A channel is one integration of one route. */
export interface LogEntry {
  /** The key of the alert's labels, without external labels. */
  readonly alertKey: string;
  readonly channel: string;
  /** `assumed` means that only the alert's stored state says that it was notified as firing. */
  readonly state: "firing" | "assumed" | "resolved";
  /** When the alert had become active. It distinguishes the occurrences of an alert. */
  readonly activeAtMs: number;
  /** When the receiver was told that the alert had fired. Entries of releases before 0.5.0 lack it. */
  readonly firedAtMs?: number;
  /** The time from which the group's intervals count. */
  readonly sentAtMs: number;
  /** Orders the entries of an alert and channel. It increases even if clocks differ. */
  readonly writtenAtMs: number;
}

interface AlertEntries {
  /** One item for each channel. An alert has few, and a map would take more memory than the entry. */
  byChannel: readonly { entry: LogEntry; readonly revision: number }[];
  /** Since when no broker has reported the alert. */
  absentSinceMs: number | undefined;
}

/** How long the entries of an absent alert are kept. This covers the restart of the broker that evaluates it. */
const absentMsMax = 1_200_000;
/** Above this number of absent alerts, the entries of further ones are dropped at once. */
const absentAlertsMax = 20_000;

/**
 * Records what each receiver was last told about each alert. Logs can be merged in any order, because the later entry wins. A lost
 * entry causes a duplicate notification.
 */
export class NotificationLog {
  readonly #alerts = new SequentialMap<AlertEntries>();
  #revision = 0;

  /** Increases with each entry that is accepted. */
  get revision(): number {
    return this.#revision;
  }

  get(alertKey: string, channel: string): LogEntry | undefined {
    return this.#alerts.get(alertKey)?.byChannel.find(({ entry }) => entry.channel === channel)?.entry;
  }

  /** Returns the entries of an alert in all channels. */
  entriesOf(alertKey: string): LogEntry[] {
    return Array.from(this.#alerts.get(alertKey)?.byChannel ?? [], ({ entry }) => entry);
  }

  /** Adds an entry, unless the log has a later one. */
  add(entry: LogEntry): void {
    const { alertKey, channel, writtenAtMs } = entry;
    const known = this.get(alertKey, channel);
    if (known !== undefined && known.writtenAtMs >= writtenAtMs) return;
    const entries = this.#alerts.get(alertKey) ?? { byChannel: [], absentSinceMs: undefined };
    const others = entries.byChannel.filter((each) => each.entry.channel !== channel);
    entries.byChannel = others.concat({ entry, revision: ++this.#revision });
    this.#alerts.set(alertKey, entries);
  }

  /** Adds the entries of another process. If its clock was ahead, that does not postpone notifications here. */
  merge(entries: readonly LogEntry[], nowMs: number): void {
    for (const entry of entries) this.add(sentBy(entry, nowMs));
  }

  /** Adjusts the entries to a clock that was set back. */
  rewind(nowMs: number): void {
    for (const { byChannel } of this.#alerts.values())
      for (const each of byChannel) each.entry = sentBy(each.entry, nowMs);
  }

  /** Returns the entries that were added after a {@link revision}; all of them for 0. */
  since(revision: number): LogEntry[] {
    const entries: LogEntry[] = [];
    if (revision === this.#revision) return entries;
    for (const { byChannel } of this.#alerts.values())
      for (const each of byChannel) if (each.revision > revision) entries.push(each.entry);
    return entries;
  }

  /** Drops the entries of alerts that have been absent for some time. */
  prune(isPresent: (alertKey: string) => boolean, nowMs: number): void {
    let absent = 0;
    this.#alerts.forEach((entries, key) => {
      entries.absentSinceMs = isPresent(key) ? undefined : (entries.absentSinceMs ?? nowMs);
      if (entries.absentSinceMs === undefined) return;
      if (nowMs - entries.absentSinceMs > absentMsMax || ++absent > absentAlertsMax) this.#alerts.delete(key);
    });
  }
}

function sentBy(entry: LogEntry, latestMs: number): LogEntry {
  return { ...entry, sentAtMs: Math.min(entry.sentAtMs, latestMs) };
}
