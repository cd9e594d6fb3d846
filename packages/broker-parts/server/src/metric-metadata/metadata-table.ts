import { type MetricMetadata, metricTypes } from "@mon/intake";

/** A description as it arrives: its type may be any string. */
export type SentMetadata = Omit<MetricMetadata, "type"> & { readonly type: string };

/** A description in the table. */
export interface MetadataEntry extends MetricMetadata {
  /** When a sender last sent it, in milliseconds since the Unix epoch; up to {@link refreshMs} too early. */
  readonly seenMs: number;
  /** The table's version after this entry was added or refreshed. */
  readonly version: number;
}

/** Senders repeat their descriptions all the time. A repetition changes the table only this often. */
const refreshMs = 3_600_000;
/** A description is outdated when its metric has another one that was sent this much later. */
const supersededMs = 3 * refreshMs;
const lengthsMax = { name: 1_024, help: 2_048, unit: 64 } as const;
const perMetricMax = 10;
/** Estimated size of an entry in addition to its strings. */
const entryOverhead = 100;

/** The descriptions of metrics. When the table is full, it evicts those that were refreshed longest ago. */
export class MetadataTable {
  readonly #sizeMax: number;
  /** The descriptions of each metric, the most recently seen first. */
  readonly #byName = new Map<string, readonly MetadataEntry[]>();
  /** An empty description marks the delete of its metric. It is saved and copied like any other, so that older ones do not return. */
  readonly #deleteMarks = new Map<string, MetadataEntry>();
  /** All entries, ordered by version. */
  readonly #entries = new Set<MetadataEntry>();
  #size = 0;
  #version = 0;

  /** @param sizeMax - in characters; the default is enough for about 80,000 usual descriptions */
  constructor(sizeMax = 16_777_216) {
    this.#sizeMax = sizeMax;
  }

  /** Increases with every change. */
  get version(): number {
    return this.#version;
  }

  /** The descriptions of each metric, the most recently seen first. */
  get byName(): ReadonlyMap<string, readonly MetadataEntry[]> {
    return this.#byName;
  }

  /** Adds or refreshes a description. Long strings are truncated, and a description without type, help or unit is ignored. */
  add(sent: SentMetadata, seenMs: number): void {
    const { name } = sent;
    if (seenMs <= (this.#deleteMarks.get(name)?.seenMs ?? Number.NEGATIVE_INFINITY)) return;
    const type = metricTypes.find((known) => known === sent.type) ?? "unknown";
    const help = sent.help.slice(0, lengthsMax.help);
    const unit = sent.unit.slice(0, lengthsMax.unit);
    if (name === "" || name.length > lengthsMax.name || (type === "unknown" && help + unit === "")) return;
    const before = this.#byName.get(name) ?? [];
    const same = before.find((entry) => entry.type === type && entry.help === help && entry.unit === unit);
    if (same !== undefined && seenMs < same.seenMs + refreshMs) return;

    // A substring would keep the whole string that it was cut from in memory.
    const entry = structuredClone({ name, type, help, unit, seenMs, version: this.#version + 1 });
    const ranked = [entry, ...before.filter((other) => other !== same)].sort((a, b) => b.seenMs - a.seenMs);
    const kept = ranked
      .filter((other) => other.seenMs > ranked[0]!.seenMs - supersededMs)
      .slice(0, perMetricMax);
    if (!kept.includes(entry)) return;
    for (const other of before) if (!kept.includes(other)) this.#remove(other);
    this.#byName.set(entry.name, kept);
    this.#insert(entry);
  }

  /** Removes the descriptions of a metric that were sent until a time. */
  delete(name: string, atMs: number): void {
    const known = this.#deleteMarks.get(name);
    if (known !== undefined && known.seenMs >= atMs) return;
    if (known !== undefined) this.#remove(known);
    for (const entry of this.#byName.get(name) ?? []) if (entry.seenMs <= atMs) this.#remove(entry);
    const mark = {
      name,
      type: "unknown",
      help: "",
      unit: "",
      seenMs: atMs,
      version: this.#version + 1,
    } as const;
    this.#deleteMarks.set(name, mark);
    this.#insert(mark);
  }

  /** Adds an entry that {@link since} of another table has returned. */
  merge(entry: SentMetadata, seenMs: number): void {
    if (entry.type === "unknown" && entry.help + entry.unit === "") this.delete(entry.name, seenMs);
    else this.add(entry, seenMs);
  }

  /** Removes the descriptions that were last sent before a time. */
  expire(beforeMs: number): void {
    for (const entry of this.#entries) if (entry.seenMs + refreshMs < beforeMs) this.#remove(entry);
  }

  /** The entries that were added or refreshed after a version, in that order. */
  since(version: number): MetadataEntry[] {
    return version >= this.#version ? [] : [...this.#entries].filter((entry) => entry.version > version);
  }

  #insert(entry: MetadataEntry): void {
    this.#entries.add(entry);
    this.#size += sizeOf(entry);
    this.#version++;
    if (this.#size > this.#sizeMax) this.#evict();
  }

  /** Frees a tenth at once: finding the first element of a set is slow after many deletions. */
  #evict(): void {
    for (const entry of this.#entries) {
      if (this.#size <= 0.9 * this.#sizeMax) return;
      this.#remove(entry);
    }
  }

  #remove(entry: MetadataEntry): void {
    if (this.#deleteMarks.get(entry.name) === entry) this.#deleteMarks.delete(entry.name);
    const others = this.#byName.get(entry.name)?.filter((other) => other !== entry) ?? [];
    if (others.length === 0) this.#byName.delete(entry.name);
    else this.#byName.set(entry.name, others);
    this.#entries.delete(entry);
    this.#size -= sizeOf(entry);
    this.#version++;
  }
}

function sizeOf({ name, help, unit }: MetricMetadata): number {
  return entryOverhead + name.length + help.length + unit.length;
}
