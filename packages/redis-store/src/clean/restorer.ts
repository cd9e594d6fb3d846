import { blockMs } from "@mon/store";
import { readChunkField } from "../keys/chunk-field.ts";
import { HostBuckets } from "../keys/host-buckets.ts";
import type { HostKey } from "../keys/host-key.ts";
import type { KeySpace } from "../keys/key-space.ts";
import { registryPartition } from "../keys/registry-partition.ts";
import { blocksOf, readSegmentField } from "../keys/segment-field.ts";
import { ask, bytesOf } from "../read/ask.ts";
import type { Servers } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import type { Registry } from "../write/registry.ts";
import { keepScript } from "../write/scripts.ts";

export interface RestorerDeps {
  readonly servers: Servers;
  readonly keys: KeySpace;
  readonly registry: Registry;
  readonly hostRetentionMs: (hostId: string) => number;
}

/** The members that one of a host's sorted sets must have, so that its data can be found or packed. */
interface Expected {
  readonly hostId: string;
  readonly isIndex: boolean;
  readonly starts: readonly number[];
}

/**
 * Given data keys that exist, restores the index and registry entries that refer to them, and reports hosts that have lost their
 * series. Such entries can be lost through eviction, a manual delete, or the loss of a server.
 */
export class Restorer {
  readonly #deps: RestorerDeps;
  readonly #isDry: boolean;
  /** Hosts that are known to be in the registry, or have already been checked. */
  readonly #registered: Set<string>;
  readonly #withData = new Set<string>();
  /** Hosts that have lost their series or their hash. The caller passes them to {@link restoreSeries}. */
  readonly withoutSeries: Set<string> = new Set();
  readonly #found = new Set<string>();
  #blocks = 0;

  /** @param registered - hosts that the registry has */
  constructor(deps: RestorerDeps, registered: Iterable<string>, isDry: boolean) {
    this.#deps = deps;
    this.#registered = new Set(registered);
    this.#isDry = isDry;
  }

  /** The number of missing index entries found. */
  get blocks(): number {
    return this.#blocks;
  }

  /** The number of hosts that were missing from the registry, or had lost their series. */
  get hosts(): number {
    return this.#found.size;
  }

  /** Whether any key passed to {@link restore} held data of a host. */
  hasData(hostId: string): boolean {
    return this.#withData.has(hostId);
  }

  /**
   * Restores the index and registry entries for existing keys.
   *
   * @throws {StoreError} STORE_UNAVAILABLE
   */
  async restore(shown: readonly HostKey[]): Promise<void> {
    await this.#restoreIndexes(await this.#expectedFor(shown));
    await this.#restoreRegistry(shown);
    await this.#findLostSeries(shown);
  }

  async #restoreIndexes(expected: ReadonlyMap<string, Expected>): Promise<void> {
    const { servers, hostRetentionMs } = this.#deps;
    const entries = [...expected];
    const replies = await ask(
      servers,
      entries.map(([key, { hostId, starts }]) => ({
        slot: slotOf(hostId),
        encode: (commands) => {
          commands
            .begin(2 + starts.length)
            .text("ZMSCORE")
            .text(key);
          for (const start of starts) commands.integer(start);
        },
      })),
    );
    const lost = entries.flatMap(([key, { hostId, isIndex, starts }], i) => {
      const scores = replies[i]![0] as readonly unknown[];
      const missing = starts.filter((_, at) => scores[at] === null);
      if (isIndex) this.#blocks += missing.length;
      return missing.length === 0 ? [] : [{ key, hostId, missing }];
    });
    if (this.#isDry) return;
    const outcomes = await servers.send(
      lost.map(({ key, hostId, missing }) => {
        const untilMs = Math.max(...missing) + blockMs + hostRetentionMs(hostId);
        const commands = new CommandWriter();
        commands
          .begin(2 + 2 * missing.length)
          .text("ZADD")
          .text(key);
        for (const start of missing) commands.integer(start).integer(start);
        commands.begin(5).text("EVALSHA").text(keepScript.sha).text("1").text(key);
        commands.text(Number.isFinite(untilMs) ? String(untilMs) : "");
        return { slot: slotOf(hostId), commands: commands.take(), count: 2 };
      }),
    );
    for (const { error } of outcomes) if (error !== undefined) throw error;
  }

  /** Returns the members that the given data keys require, by the key of the sorted set. */
  async #expectedFor(shown: readonly HostKey[]): Promise<Map<string, Expected>> {
    const { servers, keys } = this.#deps;
    const expected = new Map<string, Expected>();
    const add = (key: string, hostId: string, isIndex: boolean, starts: readonly number[]): void => {
      const known = expected.get(key)?.starts ?? [];
      if (starts.length > 0) expected.set(key, { hostId, isIndex, starts: known.concat(starts) });
    };
    for (const hostKey of shown) {
      if (hostKey.kind !== "metrics") continue;
      const { hostId, startMs } = hostKey;
      add(keys.index(hostId), hostId, true, [startMs]);
      add(keys.unpacked(hostId), hostId, false, [new HostBuckets(hostId, 1).blockOf(startMs)]);
    }
    const chunks = shown.flatMap((hostKey) => (hostKey.kind === "chunks" ? [hostKey] : []));
    const replies = await ask(
      servers,
      chunks.map(({ hostId, startMs }) => ({
        slot: slotOf(hostId),
        encode: (commands) => commands.begin(2).text("HKEYS").text(keys.chunks(hostId, startMs)),
      })),
    );
    for (const [i, { hostId }] of chunks.entries()) {
      const blocks = bytesOf(replies[i]![0]).flatMap((field) => {
        const segment = readSegmentField(field);
        return segment === undefined ? (readChunkField(field)?.blockStartMs ?? []) : blocksOf(segment);
      });
      add(keys.index(hostId), hostId, true, [...new Set(blocks)]);
    }
    return expected;
  }

  async #restoreRegistry(shown: readonly HostKey[]): Promise<void> {
    const { servers, keys, registry } = this.#deps;
    const unknown = newIn(shown, this.#registered);
    const replies = await ask(
      servers,
      unknown.map((hostId) => {
        const partition = registryPartition(hostId);
        return {
          slot: slotOf(String(partition)),
          encode: (commands) => commands.begin(3).text("ZSCORE").text(keys.registry(partition)).text(hostId),
        };
      }),
    );
    const missing = unknown.filter((_, i) => replies[i]![0] === null);
    for (const hostId of missing) this.#found.add(hostId);
    if (!this.#isDry && missing.length > 0) await registry.registerHosts(missing);
  }

  async #findLostSeries(shown: readonly HostKey[]): Promise<void> {
    const { servers, keys } = this.#deps;
    const timed = shown.filter(({ kind }) => kind === "metrics" || kind === "chunks");
    const hostIds = newIn(timed, this.#withData);
    const replies = await ask(
      servers,
      hostIds.map((hostId) => ({
        slot: slotOf(hostId),
        encode: (commands) =>
          commands.begin(3).text("EXISTS").text(keys.host(hostId)).text(keys.series(hostId)),
      })),
    );
    for (const [i, hostId] of hostIds.entries()) {
      if (replies[i]![0] === 2) continue;
      this.withoutSeries.add(hostId);
      this.#found.add(hostId);
    }
  }
}

/** Adds the hosts of keys to `known`, and returns those that were new to it. */
function newIn(shown: readonly HostKey[], known: Set<string>): string[] {
  const added: string[] = [];
  for (const { hostId } of shown) {
    if (known.has(hostId)) continue;
    known.add(hostId);
    added.push(hostId);
  }
  return added;
}
