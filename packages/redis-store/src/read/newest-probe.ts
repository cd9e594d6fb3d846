import type { HostState } from "@mon/store/driver";
import { instantAt } from "../keys/fragment-field.ts";
import { pointerFieldOf, readPointer } from "../keys/latest-pointer.ts";
import { Script } from "../servers/script.ts";
import { slotOf } from "../servers/slot.ts";
import { ask, bytesOf, textOf } from "./ask.ts";
import type { HostRecord, PointerPlace } from "./host-record.ts";
import type { BucketDeps } from "./stored-fragments.ts";

/** Returns the `n` and `o` fields of a host's hash. Each `n` field is followed by its fragment's timestamp. KEYS: host. */
export const newestScript: Script = new Script(`
local found = {}
for _, field in ipairs(redis.call('HKEYS', KEYS[1])) do
  local kind = string.sub(field, 1, 1)
  if kind == 'n' then found[#found + 1] = field .. string.sub(redis.call('HGET', KEYS[1], field), 1, 8) end
  if kind == 'o' then found[#found + 1] = field end
end
return found
`);

/** The newest fragments of a host when they were last read. */
interface Snapshot {
  /** The timestamp for each field of the host's hash; negative infinity for a dangling pointer. */
  readonly timestampsMs: ReadonlyMap<string | undefined, number>;
  readonly pointers: readonly PointerPlace[];
}

/** Finds out whether the newest fragments of hosts have changed, without fetching them. */
export class NewestProbe {
  readonly #deps: BucketDeps;
  readonly #snapshots = new WeakMap<HostState, Snapshot>();

  constructor(deps: BucketDeps) {
    this.#deps = deps;
  }

  remember(host: HostState, { latestFragments, pointers }: HostRecord): void {
    const timestampsMs = new Map(pointers.map(({ field }) => [textOf(field), Number.NEGATIVE_INFINITY]));
    for (const { field, timestampMs } of latestFragments) timestampsMs.set(textOf(field), timestampMs);
    this.#snapshots.set(host, { timestampsMs, pointers });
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
      const pointers = snapshot.pointers.filter(({ field }) => timestampsMs.get(textOf(field))! < startMs);
      return [{ hostId: host.hostId, timestampsMs, pointers }];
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
    const unchanged = known.filter(({ timestampsMs, pointers }, i) => {
      const [entries, ...values] = replies[i]!;
      const isKnown = (entry: Uint8Array): boolean => {
        const timestampMs = timestampsMs.get(textOf(entry.subarray(0, fieldBytes)));
        return entry.length === fieldBytes
          ? timestampMs !== undefined
          : timestampMs === instantAt(entry, fieldBytes);
      };
      const hasStayed = ({ field }: PointerPlace, at: number): boolean => {
        const value = values[at];
        return (
          value instanceof Uint8Array && readPointer(value)?.timestampMs === timestampsMs.get(textOf(field))
        );
      };
      const found = bytesOf(entries);
      return found.length === timestampsMs.size && found.every(isKnown) && pointers.every(hasStayed);
    });
    const skipped = new Set(unchanged.map(({ hostId }) => hostId));
    return hosts.map(({ hostId }) => hostId).filter((hostId) => !skipped.has(hostId));
  }
}

/** A field has a letter, the id of a series list, and the id of a fragment or the name of a pointer. */
const fieldBytes = 17;
