import { beginsWithInstance, type HostState } from "@mon/store/internal";
import { instantAt } from "../keys/fragment-field.ts";
import { pointerFieldOf, readPointer } from "../keys/latest-pointer.ts";
import { Script } from "../servers/script.ts";
import { slotOf } from "../servers/slot.ts";
import { ask, bytesOf, textOf } from "./ask.ts";
import { type HostRecord, type PointerPlace, readHostRecord, shortFieldBytes } from "./host-record.ts";
import type { BucketDeps } from "./stored-fragments.ts";

/** Returns the `n` and `o` fields of a host's hash as one string, in which each `n` field ends with its timestamp. KEYS: host. */
export const newestScript: Script = new Script(`
local fields, byte, n, o = redis.call('HKEYS', KEYS[1]), string.byte, string.byte('no', 1, 2)
for i = 1, #fields do
  local field = fields[i]
  local kind = byte(field)
  if kind == n then
    if #field == ${shortFieldBytes} then fields[i] = field .. string.sub(redis.call('HGET', KEYS[1], field), 1, 8) end
  elseif kind ~= o then
    fields[i] = ''
  end
end
return table.concat(fields)
`);

/** As HGETALL, but some fields get an empty value. KEYS: host. ARGV: those fields. */
export const omittingScript: Script = new Script(`
local is_omitted, found = {}, {}
for _, field in ipairs(ARGV) do is_omitted[field] = true end
for i, field in ipairs(redis.call('HKEYS', KEYS[1])) do
  found[2 * i - 1], found[2 * i] = field, is_omitted[field] and '' or redis.call('HGET', KEYS[1], field)
end
return found
`);

/** The newest fragments of a host when they were last read. Fields are in Latin-1. */
interface Snapshot {
  /** The timestamp for each `n` and `o` field, without the timestamp in its name; negative infinity for a dangling pointer. */
  readonly timestampsMs: ReadonlyMap<string, number>;
  readonly pointers: readonly PointerPlace[];
  /** The fields that cannot change, and whose samples are in the host's dictionary. */
  readonly omittable: ReadonlySet<string>;
  /** The last reply of {@link newestScript} that matched this snapshot. */
  verifiedReply?: Uint8Array;
}

/**
 * Avoids fetching the newest fragments of a host again. They have the last value of every series that has ended, so most of their
 * bytes never change.
 */
export class NewestProbe {
  readonly #deps: BucketDeps;
  readonly #snapshots = new WeakMap<HostState, Snapshot>();

  constructor(deps: BucketDeps) {
    this.#deps = deps;
  }

  /** Records that a host's state has the values of a record. */
  remember(host: HostState, { latestFragments, pointers }: HostRecord): void {
    const timestampsMs = new Map(
      pointers.map(({ field }) => [withoutTimestamp(field), Number.NEGATIVE_INFINITY]),
    );
    const omittable = new Set<string>();
    for (const { field, timestampMs, bytes, isOmitted } of latestFragments) {
      timestampsMs.set(withoutTimestamp(field), timestampMs);
      if (isOmitted || (field.length > shortFieldBytes && beginsWithInstance(bytes)))
        omittable.add(textOf(field)!);
    }
    // The fields are copied, because they are views of a large reply.
    const copies = pointers.map(({ field, blockStartMs }) => ({
      field: new Uint8Array(field),
      blockStartMs,
    }));
    this.#snapshots.set(host, { timestampsMs, pointers: copies, omittable });
  }

  /**
   * Reads the hashes of hosts, without the fragments that their states already have. Check {@link hasOmittedValues} before using a record.
   *
   * @throws {StoreError} STORE_UNAVAILABLE
   */
  async read(
    hostIds: readonly string[],
    stateOf: (hostId: string) => HostState | undefined,
  ): Promise<HostRecord[]> {
    const { servers, keys, seriesLists } = this.#deps;
    const replies = await ask(
      servers,
      hostIds.map((hostId) => {
        const host = stateOf(hostId);
        const omittable = host && this.#snapshots.get(host)?.omittable;
        return {
          slot: slotOf(hostId),
          encode: (commands) => {
            if (omittable === undefined || omittable.size === 0) {
              commands.begin(2).text("HGETALL").text(keys.host(hostId));
              return;
            }
            commands
              .begin(4 + omittable.size)
              .text("EVALSHA")
              .text(omittingScript.sha)
              .text("1")
              .text(keys.host(hostId));
            for (const field of omittable) commands.text(field);
          },
        };
      }),
    );
    return replies.map(([reply]) => readHostRecord(bytesOf(reply), seriesLists));
  }

  /** Whether a host's state has all that a record omits. It may not if the host was loaded again during the read. */
  hasOmittedValues(host: HostState, { latestFragments }: HostRecord): boolean {
    const omittable = this.#snapshots.get(host)?.omittable;
    return latestFragments.every(
      ({ field, isOmitted }) => !isOmitted || omittable?.has(textOf(field)!) === true,
    );
  }

  forget(host: HostState): void {
    this.#snapshots.delete(host);
  }

  /** Returns the hosts that may have resumed a series list that had ended before `startMs`. */
  async changed(hosts: readonly HostState[], startMs: number): Promise<string[]> {
    const { servers, keys } = this.#deps;
    const known = hosts.flatMap((host) => {
      const snapshot = this.#snapshots.get(host);
      if (snapshot === undefined) return [];
      const { timestampsMs } = snapshot;
      const pointers = snapshot.pointers.filter(
        ({ field }) => timestampsMs.get(withoutTimestamp(field))! < startMs,
      );
      return [{ hostId: host.hostId, snapshot, pointers }];
    });
    const replies = await ask(
      servers,
      known.map(({ hostId, pointers }) => ({
        slot: slotOf(hostId),
        encode: (commands) => {
          commands.begin(4).text("EVALSHA").text(newestScript.sha).text("1").text(keys.host(hostId));
          for (const { field, blockStartMs } of pointers)
            commands
              .begin(3)
              .text("HGET")
              .text(keys.metrics(hostId, blockStartMs))
              .bytes(pointerFieldOf(field));
        },
      })),
    );
    const unchanged = known.filter(({ snapshot, pointers }, i) => {
      const [fields, ...values] = replies[i]!;
      const hasStayed = ({ field }: PointerPlace, at: number): boolean => {
        const value = values[at];
        return (
          value instanceof Uint8Array &&
          readPointer(value)?.timestampMs === snapshot.timestampsMs.get(withoutTimestamp(field))
        );
      };
      return fields instanceof Uint8Array && matchesSnapshot(snapshot, fields) && pointers.every(hasStayed);
    });
    const skipped = new Set(unchanged.map(({ hostId }) => hostId));
    return hosts.map(({ hostId }) => hostId).filter((hostId) => !skipped.has(hostId));
  }
}

/** Whether a reply of {@link newestScript} has exactly the fields and timestamps of a snapshot. */
function matchesSnapshot(snapshot: Snapshot, fields: Uint8Array): boolean {
  const { timestampsMs, verifiedReply } = snapshot;
  if (verifiedReply !== undefined && Buffer.compare(verifiedReply, fields) === 0) return true;
  const text = textOf(fields)!;
  let count = 0;
  for (let at = 0; at < text.length; count++) {
    const isPointer = text[at] === "o";
    const timestampMs = timestampsMs.get(text.slice(at, at + shortFieldBytes));
    at += shortFieldBytes;
    if (isPointer ? timestampMs === undefined : timestampMs !== instantAt(fields, at)) return false;
    if (!isPointer) at += 8;
  }
  if (count !== timestampsMs.size) return false;
  snapshot.verifiedReply = new Uint8Array(fields);
  return true;
}

function withoutTimestamp(field: Uint8Array): string {
  return textOf(field.subarray(0, shortFieldBytes))!;
}
