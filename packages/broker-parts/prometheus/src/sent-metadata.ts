import { familyName, type MetricMetadata, metricTypes } from "@mon/intake";
import type { ProtoReader } from "./proto-reader.ts";

/** The start and end of a string in a request. */
export type Span = readonly [start: number, end: number];

/** Maximum number of metadata entries read from one request. Prometheus sends 2,000 at a time. */
const perRequestMax = 100_000;
/** Longer strings are truncated. Version 2 uses a symbol table, so a small request could refer to a long string many times. */
const stringBytesMax = 8_192;
const slots = 65_536;
const recentMs = 60_000;

/**
 * Remembers hashes of recently read metadata. Version 2 repeats the metadata with every series of every request, and decoding
 * it each time would cost more than the sample.
 */
export class RecentMetadata {
  readonly #hashes = new Int32Array(slots);
  #seed = 0;

  /** Changes the seed every minute, so that each entry is read again, including one whose hash collided. */
  advance(nowMs: number): void {
    this.#seed = Math.floor(nowMs / recentMs) | 0;
  }

  /** The initial value for hashes. */
  get seed(): number {
    return this.#seed;
  }

  /** Adds a hash. @returns whether it is new */
  add(hash: number): boolean {
    const slot = (hash >>> 8) % slots;
    if (this.#hashes[slot] === hash) return false;
    this.#hashes[slot] = hash;
    return true;
  }
}

/** Collects the metric metadata of one request. */
export class SentMetadata {
  readonly found: MetricMetadata[] = [];
  readonly #bytes: Buffer;
  readonly #view: DataView;
  readonly #recent: RecentMetadata;

  constructor(request: Buffer, recent: RecentMetadata) {
    this.#bytes = request;
    this.#view = new DataView(request.buffer, request.byteOffset, request.length);
    this.#recent = recent;
  }

  /** Reads a `prometheus.MetricMetadata` of version 1. @throws {MalformedRequest} */
  readFamily(fields: ProtoReader): void {
    const metadata = { name: "", type: typeOf(0), help: "", unit: "" };
    while (fields.hasMore) {
      const tag = fields.varint();
      if (tag === 0x08) metadata.type = typeOf(fields.varint());
      else if (tag === 0x12) metadata.name = this.#text([fields.block(), fields.position]);
      else if (tag === 0x22) metadata.help = this.#text([fields.block(), fields.position]);
      else if (tag === 0x2a) metadata.unit = this.#text([fields.block(), fields.position]);
      else fields.skipField(tag);
    }
    if (this.found.length < perRequestMax) this.found.push(metadata);
  }

  /** Adds the metadata of a version 2 series, unless it was read recently. */
  addOfSeries(typeNumber: number, name: Span, help: Span, unit: Span): void {
    if (this.found.length === perRequestMax) return;
    const seed = Math.imul(this.#recent.seed, metricTypes.length) + typeNumber;
    if (!this.#recent.add(this.#hash(this.#hash(this.#hash(seed, name), help), unit))) return;
    const type = typeOf(typeNumber);
    this.found.push({
      name: familyName(this.#text(name), type),
      type,
      help: this.#text(help),
      unit: this.#text(unit),
    });
  }

  #hash(seed: number, span: Span): number {
    const end = Math.min(span[1], span[0] + stringBytesMax);
    let at = span[0];
    let hash = mix(seed, end - at);
    for (; at + 4 <= end; at += 4) hash = mix(hash, this.#view.getInt32(at, true));
    for (; at < end; at++) hash = mix(hash, this.#view.getUint8(at));
    return hash;
  }

  #text([start, end]: Span): string {
    return this.#bytes.toString("utf8", start, Math.min(end, start + stringBytesMax));
  }
}

function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}

function typeOf(number: number): MetricMetadata["type"] {
  return metricTypes[number] ?? "unknown";
}
