import { StoreError } from "@mon/store";
import type { SharedStorage, SharingTimes } from "@mon/store-engine/internal";
import type { Primary, Servers } from "../servers/servers.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import type { Reply } from "../wire/reply.ts";
import { textOf } from "./binary-commands.ts";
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
    hasSamples: async () =>
      (await servers.forEachPrimary((primary) => hasKey(primary, keys.samplePatterns))).includes(true),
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

async function hasKey(primary: Primary, patterns: readonly string[]): Promise<boolean> {
  const writer = new CommandWriter();
  for (const pattern of patterns) {
    for (let cursor: string | undefined; cursor !== "0"; ) {
      writer.begin(6);
      for (const part of ["SCAN", cursor ?? "0", "MATCH", pattern, "COUNT", String(keysPerScan)])
        writer.text(part);
      const [reply] = await primary.call(writer.take(), 1);
      if (!Array.isArray(reply))
        throw new StoreError("STORE_UNAVAILABLE", `${primary.name} has rejected SCAN`);
      const [next, found] = reply as [Reply, Reply[]];
      if (found.length > 0) return true;
      cursor = textOf(next);
    }
  }
  return false;
}
