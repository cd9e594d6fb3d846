import type { SharedStorage, SharingTimes } from "@mon/store-engine/internal";
import { scanKeys } from "../servers/scan-keys.ts";
import { commandsOf } from "../servers/server-commands.ts";
import type { Servers } from "../servers/servers.ts";
import type { DeleteNotices } from "./delete-notices.ts";
import type { StoreAccess } from "./manifest.ts";
import type { RedisBlobs } from "./redis-blobs.ts";
import type { RedisJournal, RedisJournals } from "./redis-journals.ts";
import { RedisLog } from "./redis-log.ts";

export const defaultTimes: SharingTimes = { followMs: 250, silentMs: 15_000, keptMs: 120_000 };

export interface RedisSharingDeps extends StoreAccess {
  readonly servers: Servers;
  readonly blobs: RedisBlobs;
  readonly journals: RedisJournals;
  /** Undefined unless the deployment is a cluster. */
  readonly notices: DeleteNotices | undefined;
  readonly times: SharingTimes;
}

const keysPerScan = 10_000;

/** Gives the engine what it needs to share a store in Redis with other processes. */
export function sharingOf(deps: RedisSharingDeps): SharedStorage {
  const { servers, keys, manifest, journals, blobs, notices, times } = deps;
  const log = new RedisLog(deps);
  return {
    times,
    notices,
    lastEntry: () => log.lastEntry(),
    create: (operations) => log.create(operations),
    hasSamples: () => hasKey(servers, keys.samplePrefixes),
    entriesAfter: (cursor) => log.entriesAfter(cursor),
    append: (append) => log.append(append),
    beat: (heartbeat) => manifest.beat(heartbeat),
    expel: (memberId, serial) => manifest.expel(memberId, serial),
    leave: (memberId, state) => manifest.leave(memberId, state),
    formerStates: () => manifest.formerStates(),
    forget: (memberIds) => manifest.forget(memberIds),
    keepJournal: (name) => journals.keep(name),
    tailOf: (name) => journals.tailOf(name),
    isWritable: (journal: RedisJournal) => journal.isWritable(),
    seal: (name) => journals.seal(name),
    removeJournal: (name) => journals.remove(name),
    hasBlob: (name, bytes) => blobs.isWhole(name, bytes),
    relistBlob: (name, bytes) => manifest.change("HSET", keys.blobs, name, bytes),
  };
}

async function hasKey(servers: Servers, prefixes: readonly string[]): Promise<boolean> {
  for (const prefix of prefixes)
    for await (const keys of scanKeys(commandsOf(servers), prefix, undefined, keysPerScan))
      if (keys.length > 0) return true;
  return false;
}
