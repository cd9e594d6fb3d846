import { blockMs, type TimeRange } from "@mon/store";
import { allTime, murmur3 } from "@mon/store/internal";
import { type Argument, type BinaryCommands, evaluate } from "../../engine/binary-commands.ts";
import { dayMs, dayStart, isHostId, type KeySpace, registryPartitions } from "../../keys/key-space.ts";
import { scanKeys } from "../../servers/scan-keys.ts";
import { Script } from "../../servers/script.ts";
import { commandsOf } from "../../servers/server-commands.ts";
import type { Servers } from "../../servers/servers.ts";
import { columnField, readChunkField } from "./chunk-field.ts";
import {
  fragmentFieldBytes,
  hasValuesAlone,
  readFragmentField,
  seriesListIdOf,
  valuesFieldBytes,
} from "./fragment-field.ts";
import { hostKeyFrom } from "./host-key.ts";
import { OldColumns } from "./old-columns.ts";
import { type ReadBucket, readFragments, readHost } from "./old-fragments.ts";
import { readSegmentField, sectionFields } from "./segment-field.ts";

/** The keys that a host may have. */
export interface OldHost {
  readonly hostId: string;
  /** The starts of the days with chunks or segments, and of the buckets with fragments. */
  readonly days: Set<number>;
  readonly buckets: Set<number>;
}

/** Old data of one host that is moved as a whole. */
export interface OldPiece {
  readonly hostId: string;
  /** Bounds on its timestamps. */
  readonly range: TimeRange;
  /** An estimate of the memory that it takes once it is loaded. */
  readonly bytes: number;
  /** Returns no columns if the piece is gone. */
  load(): Promise<LoadedPiece>;
}

export interface LoadedPiece {
  readonly columns: OldColumns;
  readonly bytes: number;
  readonly metadata?: Readonly<Record<string, string>>;
  /** Deletes exactly what was loaded, because a paused process of an earlier release may have added more. */
  remove(): Promise<unknown>;
}

/** Keys: the chunks and the columns of a day. Arguments: a field of the first, and its fields in the second. */
const removePackedScript = new Script(`redis.call('HDEL', KEYS[1], ARGV[1])
for i = 2, #ARGV do redis.call('HDEL', KEYS[2], ARGV[i]) end
if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('UNLINK', KEYS[2]) end`);

/** Deletes a bucket that has only series lists and pointers left. */
const removeBucketScript = new Script(`for _, field in ipairs(redis.call('HKEYS', KEYS[1])) do
  if #field == ${fragmentFieldBytes} or #field == ${valuesFieldBytes} then return end
end
redis.call('UNLINK', KEYS[1])`);

export const oldKeyScripts: readonly Script[] = [removePackedScript, removeBucketScript];

const fragmentsPerPiece = 64;
/** The size of a piece is known in advance only for a segment. */
const assumedBytes = 512 * 1024;
/** The number of hosts whose keys are listed at once. */
export const hostsAtOnce = 128;

/** Reads and deletes the keys of the old packed layout. All methods throw STORE_UNAVAILABLE. */
export class OldKeys {
  readonly #servers: Servers;
  readonly #commands: BinaryCommands;
  readonly #keys: KeySpace;

  constructor(servers: Servers, commands: BinaryCommands, keys: KeySpace) {
    this.#servers = servers;
    this.#commands = commands;
    this.#keys = keys;
  }

  /** Lists the hosts in order of id. It uses both a scan, which a reshard can mislead, and the indexes, which may have lost entries. */
  async listHosts(signal: AbortSignal): Promise<OldHost[]> {
    const keys = this.#keys;
    const servers = commandsOf(this.#servers);
    const hosts = new Map<string, OldHost>();
    const hostOf = (hostId: string): OldHost =>
      hosts.get(hostId) ?? hosts.set(hostId, { hostId, days: new Set(), buckets: new Set() }).get(hostId)!;
    for await (const page of scanKeys(servers, `${keys.prefix}:`, signal)) {
      for (const key of page.flatMap((name) => hostKeyFrom(keys.prefix, name) ?? [])) {
        const host = hostOf(key.hostId);
        if ("startMs" in key) (key.kind === "metrics" ? host.buckets : host.days).add(key.startMs);
      }
    }
    const membersOf = async (tag: string, key: string): Promise<string[]> =>
      (await servers.read(tag, [["ZRANGE", key, 0, -1]]))[0] as string[];
    for (let partition = 0; partition < registryPartitions; partition++)
      for (const hostId of await membersOf(String(partition), keys.registry(partition)))
        if (isHostId(hostId)) hostOf(hostId);
    const all = [...hosts.values()].sort((a, b) => (a.hostId < b.hostId ? -1 : 1));
    for (let begin = 0; begin < all.length; begin += hostsAtOnce) {
      signal.throwIfAborted();
      const reads = all.slice(begin, begin + hostsAtOnce).map(async ({ hostId, days, buckets }) => {
        for (const start of await membersOf(hostId, keys.index(hostId))) days.add(dayStart(Number(start)));
        for (const start of await membersOf(hostId, keys.unpacked(hostId))) buckets.add(Number(start));
      });
      await Promise.all(reads);
    }
    return all;
  }

  /** Returns the metadata and the last values of a host. They may outlast its other samples. */
  hostPiece(hostId: string): OldPiece {
    const keys = this.#keys;
    const load = async (): Promise<LoadedPiece> => {
      const [entries] = await this.#commands.read(hostId, ["HGETALL", keys.host(hostId)]);
      const { newest, metadata } = await readHost(
        this.#bucketReader(hostId),
        entries as readonly Uint8Array[],
      );
      const columns = new OldColumns();
      columns.addFragments(newest);
      // Each last value is also a sample of another piece, unless it has expired.
      columns.damage.clear();
      const remove = () => this.#unlink(hostId, [keys.host(hostId), keys.series(hostId)]);
      return { columns, metadata, bytes: bytesOf(newest.map(({ bytes }) => bytes)), remove };
    };
    return { hostId, range: allTime, bytes: assumedBytes, load };
  }

  /** Lists the pieces of a host that may have samples from a timestamp on. It skips keys that it has already listed whole. */
  async takePieces({ hostId, days, buckets }: OldHost, fromMs: number): Promise<OldPiece[]> {
    const pieces: OldPiece[][] = [];
    for (const startMs of buckets) {
      if (startMs + blockMs <= fromMs) continue;
      buckets.delete(startMs);
      pieces.push(await this.#bucketPieces(hostId, startMs));
    }
    for (const dayStartMs of days) {
      if (dayStartMs + dayMs + blockMs <= fromMs) continue;
      const all = await this.#dayPieces(hostId, dayStartMs);
      const due = all.filter(({ range }) => range.endMs >= fromMs);
      if (due.length === all.length) days.delete(dayStartMs);
      pieces.push(due.sort((a, b) => b.range.endMs - a.range.endMs));
    }
    return pieces.flat();
  }

  async #bucketPieces(hostId: string, bucketStartMs: number): Promise<OldPiece[]> {
    const key = this.#keys.metrics(hostId, bucketStartMs);
    const fields = await this.#fieldsOf(hostId, key);
    if (fields.length === 0) return [];
    const places = fields.flatMap((field) => {
      const name = readFragmentField(field);
      const list = hasValuesAlone(field) ? seriesListIdOf(field) : "";
      return name === undefined ? [] : [{ ...name, field, list }];
    });
    // The fragments of one series list make long columns.
    places.sort((a, b) => (a.list === b.list ? a.timestampMs - b.timestampMs : a.list < b.list ? -1 : 1));
    const range = { startMs: bucketStartMs, endMs: bucketStartMs + blockMs - 1 };
    const length = Math.max(1, Math.ceil(places.length / fragmentsPerPiece));
    return Array.from({ length }, (_, page): OldPiece => {
      const own = places.slice(page * fragmentsPerPiece, (page + 1) * fragmentsPerPiece);
      const load = async (): Promise<LoadedPiece> => {
        const ownFields = own.map(({ field }) => field);
        const columns = new OldColumns();
        const fragments = (await readFragments(this.#bucketReader(hostId), bucketStartMs, ownFields)).flatMap(
          (bytes, i) => {
            if (bytes === undefined) return [];
            const { timestampMs, idHigh, idLow } = own[i]!;
            const { high, low } = murmur3(bytes);
            if (high === idHigh && low === idLow) return [{ timestampMs, bytes }];
            columns.damage.add(`the fragment at ${timestampMs} does not match its id`);
            return [];
          },
        );
        columns.addFragments(fragments);
        const commands = [
          ...(own.length > 0 ? [["HDEL", key, ...ownFields]] : []),
          ...(page === length - 1 ? [evaluate(removeBucketScript, [key], [])] : []),
        ];
        const remove = () => this.#commands.send(hostId, ...commands);
        return { columns, bytes: bytesOf(fragments.map(({ bytes }) => bytes)), remove };
      };
      return { hostId, range, bytes: assumedBytes, load };
    });
  }

  async #dayPieces(hostId: string, dayStartMs: number): Promise<OldPiece[]> {
    const keys = [this.#keys.chunks(hostId, dayStartMs), this.#keys.columns(hostId, dayStartMs)] as const;
    const remove = (...fields: readonly Argument[]) =>
      this.#commands.send(hostId, evaluate(removePackedScript, keys, fields));
    const fields = await this.#fieldsOf(hostId, keys[0]);
    // Columns without chunks cannot be read.
    if (fields.length === 0) await remove("");
    return fields.map((field): OldPiece => {
      const name = readSegmentField(field);
      const startMs = readChunkField(field)?.blockStartMs;
      const range =
        name !== undefined
          ? { startMs: name.firstMs, endMs: name.lastMs }
          : { startMs: startMs ?? dayStartMs, endMs: (startMs ?? dayStartMs + dayMs) + blockMs - 1 };
      const load = async (): Promise<LoadedPiece> => {
        const columns = new OldColumns();
        const [head] = await this.#valuesOf(hostId, keys[0], [field]);
        if (head === undefined) return { columns, bytes: 0, remove: async () => {} };
        const apart = new Map<number, Uint8Array>();
        const chunk = name === undefined ? columns.addChunk(head, apart) : undefined;
        const inColumns =
          name === undefined
            ? (chunk?.series.map((_, index) => columnField(field, index)) ?? [])
            : sectionFields(name).map((text) => Buffer.from(text, "latin1"));
        const values = (await this.#valuesOf(hostId, keys[1], inColumns)).map(
          (one) => one ?? new Uint8Array(),
        );
        // A paused packer may have replaced it meanwhile, and its values are then not lost.
        if (
          values.some(({ length }) => length === 0) &&
          (await this.#valuesOf(hostId, keys[0], [field]))[0] === undefined
        )
          return { columns: new OldColumns(), bytes: 0, remove: async () => {} };
        if (name === undefined) for (const [index, value] of values.entries()) apart.set(index, value);
        else columns.addSegment({ name, seriesList: head, sections: values });
        return { columns, bytes: head.length + bytesOf(values), remove: () => remove(field, ...inColumns) };
      };
      return { hostId, range, bytes: name?.bytes ?? assumedBytes, load };
    });
  }

  /** Deletes the indexes of hosts whose data has moved, and the keys that only the old layout has. */
  async removeIndexes(hosts: readonly OldHost[]): Promise<void> {
    const keys = this.#keys;
    for (let begin = 0; begin < hosts.length; begin += hostsAtOnce) {
      const page = hosts.slice(begin, begin + hostsAtOnce);
      await Promise.all(
        page.map(({ hostId }) =>
          this.#unlink(hostId, [keys.index(hostId), keys.unpacked(hostId), keys.deleteToken(hostId)]),
        ),
      );
    }
    for (let partition = 0; partition < registryPartitions; partition++)
      await this.#unlink(String(partition), [
        keys.registry(partition),
        keys.registryLog(partition),
        `${keys.prefix}:changes:{${partition}}`,
      ]);
    await this.#unlink("0", [keys.trimmed()]);
  }

  #bucketReader(hostId: string): ReadBucket {
    return (startMs, fields) => this.#valuesOf(hostId, this.#keys.metrics(hostId, startMs), fields);
  }

  #unlink(tag: string, keys: readonly string[]): Promise<unknown> {
    return this.#commands.send(tag, ...keys.map((key) => ["UNLINK", key]));
  }

  async #fieldsOf(hostId: string, key: string): Promise<Uint8Array[]> {
    const [fields] = await this.#commands.read(hostId, ["HKEYS", key]);
    return (fields as readonly Uint8Array[]).map((field) => new Uint8Array(field));
  }

  async #valuesOf(
    hostId: string,
    key: string,
    fields: readonly Uint8Array[],
  ): Promise<(Uint8Array | undefined)[]> {
    if (fields.length === 0) return [];
    const [values] = await this.#commands.read(hostId, ["HMGET", key, ...fields]);
    return (values as readonly (Uint8Array | null)[]).map((value) =>
      value === null ? undefined : new Uint8Array(value),
    );
  }
}

function bytesOf(values: readonly Uint8Array[]): number {
  return values.reduce((sum, { length }) => sum + length, 0);
}
