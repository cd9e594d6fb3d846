import { StoreError } from "@mon/store";
import { pointerFieldOf, readPointer } from "../keys/latest-pointer.ts";
import { slotOf } from "../servers/slot.ts";
import { ask, bytesOf } from "./ask.ts";
import { type HostRecord, type LatestFragment, type PointerPlace, readHostRecord } from "./host-record.ts";
import { type BucketDeps, fragmentsAt, valuesAt } from "./stored-fragments.ts";

/** A host and its decoded hash. */
export interface ReadHost {
  readonly hostId: string;
  readonly record: HostRecord;
}

/** The maximum number of attempts to read a host whose pointers keep changing. */
const attemptsMax = 8;

/**
 * Adds the fragments that latest pointers refer to, in two round trips for all hosts. If a block's pointers are resolved
 * meanwhile, it reads the host's hash again, but keeps the version and metadata of the first read.
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function withPointers(deps: BucketDeps, hosts: readonly ReadHost[]): Promise<HostRecord[]> {
  const records = hosts.map(({ record }) => record);
  let open = hosts.flatMap((host, index) => (host.record.pointers.length > 0 ? [{ ...host, index }] : []));
  for (let attempt = 0; open.length > 0; attempt++) {
    if (attempt === attemptsMax) throw changedAtEachRead(open[0]!.hostId);
    const found = await latestFragmentsAt(deps, open);
    const gone: typeof open = [];
    for (const [i, host] of open.entries()) {
      const { pointers, latestFragments } = host.record;
      const own = found[i]!;
      records[host.index] = {
        ...records[host.index]!,
        pointers,
        latestFragments: [...latestFragments, ...own],
      };
      if (own.length < pointers.length) gone.push(host);
    }
    if (gone.length === 0) break;
    const now = await readHashes(
      deps,
      gone.map(({ hostId }) => hostId),
    );
    // If the hash still has the same dangling pointers, their bucket has expired, and another attempt would not help.
    open = gone.flatMap((host, i) =>
      areSame(host.record.pointers, now[i]!.pointers) ? [] : [{ ...host, record: now[i]! }],
    );
  }
  return records;
}

/**
 * Reads the hashes of hosts, without following their pointers. Without `seriesLists`, it does not decode their fragments.
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function readHashes(
  { servers, keys, seriesLists }: Omit<BucketDeps, "seriesLists"> & Partial<BucketDeps>,
  hostIds: readonly string[],
): Promise<HostRecord[]> {
  const replies = await ask(
    servers,
    hostIds.map((hostId) => ({
      slot: slotOf(hostId),
      encode: (commands) => commands.begin(2).text("HGETALL").text(keys.host(hostId)),
    })),
  );
  return replies.map(([reply]) => readHostRecord(bytesOf(reply), seriesLists));
}

/** Fetches the fragments that the hosts' pointers refer to, and omits those that are gone. */
async function latestFragmentsAt(deps: BucketDeps, hosts: readonly ReadHost[]): Promise<LatestFragment[][]> {
  const latestFragments: LatestFragment[][] = hosts.map(() => []);
  let places = hosts.flatMap(({ hostId, record }, host) =>
    record.pointers.map(({ field, blockStartMs }) => {
      return {
        hostId,
        host,
        of: field,
        field: pointerFieldOf(field),
        bucketStartMs: blockStartMs,
        goneMs: Number.NaN,
      };
    }),
  );
  // A fragment may be packed once its pointer has moved on. The pointer is then read again.
  for (let attempt = 0; places.length > 0; attempt++) {
    const pointers = (await valuesAt(deps, places)).flatMap((value, i) => {
      const pointer = value === undefined ? undefined : readPointer(value);
      const place = places[i]!;
      return pointer === undefined || pointer.timestampMs === place.goneMs
        ? []
        : [{ hostId: place.hostId, place, ...pointer }];
    });
    if (attempt === attemptsMax && pointers.length > 0) throw changedAtEachRead(pointers[0]!.hostId);
    places = [];
    for (const [i, bytes] of (await fragmentsAt(deps, pointers)).entries()) {
      const { place, timestampMs } = pointers[i]!;
      if (bytes === undefined) places.push({ ...place, goneMs: timestampMs });
      else latestFragments[place.host]!.push({ field: place.of, isPointer: true, timestampMs, bytes });
    }
  }
  return latestFragments;
}

function changedAtEachRead(hostId: string): StoreError {
  return new StoreError(
    "STORE_UNAVAILABLE",
    `the newest values of ${hostId} changed at each of ${attemptsMax} reads: try again`,
  );
}

function areSame(a: readonly PointerPlace[], b: readonly PointerPlace[]): boolean {
  const isSame = ({ field, blockStartMs }: PointerPlace, i: number): boolean =>
    b[i]!.blockStartMs === blockStartMs && Buffer.compare(b[i]!.field, field) === 0;
  return a.length === b.length && a.every(isSame);
}
