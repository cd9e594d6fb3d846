import type { Label } from "@mon/store";
import { NumberTable } from "../segments/number-table.ts";
import { targetLabels } from "../segments/series-parts.ts";
import type { HostListener } from "./generation-index.ts";

/** The columns of a target's label. `previous` is the row before it in the same bucket, plus 1. */
const ofLabel = { hash: 0, host: 1, previous: 2 } as const;
/** The mean number of rows in a bucket at which the buckets grow. */
const loadMax = 4;

/** Lists the hosts of a generation by metric name, and by the hash of each value of a target label. A host may be listed repeatedly. */
export class HostPostings implements HostListener {
  /** By the number of a metric name. */
  readonly #ofName: (NumberTable | undefined)[] = [];
  readonly #labels = new NumberTable(Object.keys(ofLabel).length);
  /** The last row of each bucket, plus 1. */
  #buckets = new Int32Array(16);
  #nameBytes = 0;

  get memoryBytes(): number {
    return this.#nameBytes + this.#labels.memoryBytes + this.#buckets.byteLength;
  }

  addName(host: number, name: number): void {
    while (this.#ofName.length <= name) this.#ofName.push(undefined);
    this.#ofName[name] ??= new NumberTable(1, this.#countName);
    const hosts = this.#ofName[name];
    if (hosts.size === 0 || hosts.get(hosts.size - 1, 0) !== host) hosts.set(hosts.add(), 0, host);
  }

  addTarget(host: number, labels: readonly Label[]): void {
    const rows = this.#labels;
    for (let i = 0; i < labels.length; i++) {
      if (!targetLabels.has(labels[i]!.name)) continue;
      const row = rows.add();
      rows.set(row, ofLabel.hash, hashOf(labels[i]!.value));
      rows.set(row, ofLabel.host, host);
      this.#enter(row);
    }
    if (rows.size <= loadMax * this.#buckets.length) return;
    this.#buckets = new Int32Array(loadMax * this.#buckets.length);
    for (let row = 0; row < rows.size; row++) this.#enter(row);
  }

  /** Returns the hosts that have some metrics, or undefined if they are listed more than `countMax` times. */
  withNames(names: readonly number[], countMax: number): Set<number> | undefined {
    const lists = names.flatMap((name) => this.#ofName[name] ?? []);
    if (lists.reduce((sum, { size }) => sum + size, 0) > countMax) return undefined;
    const hosts = new Set<number>();
    for (const list of lists) for (let row = 0; row < list.size; row++) hosts.add(list.get(row, 0));
    return hosts;
  }

  /** Returns the hosts whose targets have one of some values in any label, and rarely others. */
  withValues(values: Iterable<string>): Set<number> {
    const rows = this.#labels;
    const hosts = new Set<number>();
    for (const value of values) {
      const hash = hashOf(value);
      let next = this.#buckets[hash & (this.#buckets.length - 1)]!;
      for (; next > 0; next = rows.get(next - 1, ofLabel.previous))
        if (rows.get(next - 1, ofLabel.hash) === hash) hosts.add(rows.get(next - 1, ofLabel.host));
    }
    return hosts;
  }

  #enter(row: number): void {
    const bucket = this.#labels.get(row, ofLabel.hash) & (this.#buckets.length - 1);
    this.#labels.set(row, ofLabel.previous, this.#buckets[bucket]!);
    this.#buckets[bucket] = row + 1;
  }

  readonly #countName = (bytes: number): void => {
    this.#nameBytes += bytes;
  };
}

function hashOf(text: string): number {
  let hash = text.length;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash ^ (hash >>> 15);
}
