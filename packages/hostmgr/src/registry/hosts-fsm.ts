import { hash } from "node:crypto";
import { asNewerVersion } from "@mon/base/internal";
import { type HostRecord, recordOfRow, rowOf } from "./host-record.ts";
import { decodeHostsCommand, hostsCommandVersion } from "./hosts-command.ts";
import { RecordTable, recordOfStored, type StoredRecord } from "./record-table.ts";

/** The outcome of a command. */
export type HostsOutcome =
  | {
      readonly ok: true;
      readonly changed: number;
      /** The number of changes that were ignored because the host's record has a later time. */
      readonly stale: number;
      /** The number of new hosts that were ignored because the limit was reached. */
      readonly full: number;
    }
  | { readonly ok: false; readonly reason: string };

/** The version of snapshots that this code writes. */
const snapshotVersion = 1;
const snapshotHeader = Buffer.from(`${JSON.stringify({ version: snapshotVersion })}\n`);
const linesPerChunk = 500;
/** The limit of replicated hosts for a command that names none. A member has no setting for it, because members would diverge. */
const defaultHostsMax = 100_000;

/**
 * The replicated hosts, as a state machine for `@mon/raft`. Applying a command is O(hosts in the command). The hash is O(1): a
 * sum over the hosts, updated with each change. A snapshot has a line of JSON for each host, sorted by key.
 */
export class HostsFsm {
  #hosts = new RecordTable();
  #sum = 0n;
  readonly #changed: (keys: readonly string[] | undefined) => void;

  /** @param changed - called with the keys that an `apply` changed, or undefined after a restore; must not throw */
  constructor(changed: (keys: readonly string[] | undefined) => void = () => {}) {
    this.#changed = changed;
  }

  get size(): number {
    return this.#hosts.stored.size;
  }

  /** A host's record on this member; other members may be ahead. */
  record(key: string): HostRecord | undefined {
    return this.#hosts.record(key);
  }

  /** All records, in no order. */
  *records(): Generator<HostRecord, void> {
    yield* this.#hosts.records();
  }

  /** @throws {Error} for a command of a newer version: then this member has to be upgraded */
  apply(entries: readonly { readonly data: Uint8Array }[]): readonly HostsOutcome[] {
    const keys: string[] = [];
    const outcomes = entries.map(({ data }) => this.#applyOne(data, keys));
    if (keys.length > 0) this.#changed(keys);
    return outcomes;
  }

  snapshot(): { chunks(): Iterable<Uint8Array> } {
    const hosts = new Map(this.#hosts.stored);
    return { chunks: () => linesOf(hosts) };
  }

  /**
   * Restores a snapshot. One without chunks predates this state machine, and is treated as having no hosts.
   *
   * @throws {RangeError} for a snapshot of a newer version, or an invalid one; then nothing has changed
   */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    if (parts.length === 0) parts.push(snapshotHeader);
    const [head = "", ...lines] = Buffer.concat(parts).toString().trimEnd().split("\n");
    const { version } = JSON.parse(head) as { version: number };
    if (!(version <= snapshotVersion))
      throw asNewerVersion(
        new RangeError(
          `a newer version wrote this snapshot of hosts (${version}, and this one reads ${snapshotVersion}): upgrade this broker`,
        ),
      );
    const hosts = new RecordTable();
    let sum = 0n;
    for (const line of lines) {
      const [atMs, row] = JSON.parse(line) as [number, unknown];
      const record = recordOfRow(row);
      if (record === undefined)
        throw new RangeError(`invalid record of a host in a snapshot: ${line.slice(0, 100)}`);
      hosts.set(record, atMs);
      sum += fingerprintOf(record, atMs);
    }
    this.#hosts = hosts;
    this.#sum = BigInt.asUintN(64, sum);
    this.#changed(undefined);
  }

  /** 16 hexadecimal digits: the sum of the hosts' fingerprints, modulo 2⁶⁴. */
  hash(): string {
    return this.#sum.toString(16).padStart(16, "0");
  }

  #applyOne(data: Uint8Array, keys: string[]): HostsOutcome {
    const decoded = decodeHostsCommand(data);
    switch (decoded.is) {
      case "newer":
        throw asNewerVersion(
          new Error(
            `a newer broker wrote a command of version ${decoded.version}, and this one reads ${hostsCommandVersion}: upgrade this broker`,
          ),
        );
      case "malformed":
        return { ok: false, reason: decoded.reason };
      case "command": {
        const { atMs, put, forget, hostsMax = defaultHostsMax } = decoded.command;
        const done = { changed: 0, stale: 0, full: 0 };
        const change = (key: string, record: HostRecord | undefined): void => {
          const outcome = this.#change(key, record, atMs, hostsMax);
          done[outcome]++;
          if (outcome === "changed") keys.push(key);
        };
        for (const record of put) change(record.key, record);
        for (const key of forget) change(key, undefined);
        return { ok: true, ...done };
      }
      default:
        return decoded satisfies never;
    }
  }

  #change(
    key: string,
    record: HostRecord | undefined,
    atMs: number,
    hostsMax: number,
  ): "changed" | "stale" | "full" {
    const before = this.#hosts.stored.get(key);
    if (before !== undefined && before.atMs > atMs) return "stale";
    if (before === undefined && record !== undefined && this.size >= hostsMax) return "full";
    if (record === undefined) this.#hosts.delete(key);
    else this.#hosts.set(record, atMs);
    const removed = before === undefined ? 0n : fingerprintOf(recordOfStored(key, before), before.atMs);
    const added = record === undefined ? 0n : fingerprintOf(record, atMs);
    this.#sum = BigInt.asUintN(64, this.#sum - removed + added);
    return "changed";
  }
}

/** Returns the first 64 bits of the SHA-256 of a record's line in a snapshot. */
function fingerprintOf(record: HostRecord, atMs: number): bigint {
  return BigInt(`0x${hash("sha256", lineOf(record, atMs)).slice(0, 16)}`);
}

function lineOf(record: HostRecord, atMs: number): string {
  return JSON.stringify([atMs, rowOf(record)]);
}

function* linesOf(hosts: ReadonlyMap<string, StoredRecord>): Generator<Uint8Array, void> {
  const sorted = [...hosts.keys()].sort();
  yield snapshotHeader;
  for (let at = 0; at < sorted.length; at += linesPerChunk) {
    const lines = sorted.slice(at, at + linesPerChunk).map((key) => {
      const stored = hosts.get(key)!;
      return lineOf(recordOfStored(key, stored), stored.atMs);
    });
    yield Buffer.from(`${lines.join("\n")}\n`);
  }
}
