import { setTimeout as delay } from "node:timers/promises";
import { StoreError } from "@mon/store";
import { type Info, infoFrom, onlineReplicas, replicaAddress } from "./inspection.ts";
import type { ServerCommands } from "./server-commands.ts";
import { nameOf } from "./server-links.ts";
import type { Primary } from "./servers.ts";
import type { Topology } from "./topology.ts";

export interface DeleteCopiesDeps {
  readonly servers: ServerCommands;
  /** Asks the sentinels or the cluster now. */
  readonly discover: () => Promise<Topology>;
  /** Whether a primary keeps a part of a delete. */
  readonly isAffected: (primary: Primary) => boolean;
}

/** Replicas report their offset once a second, and after each write that waits for them. */
const polls = { periodMs: 25, countMax: 200 } as const;

/**
 * Runs a delete so that no failover undoes it (P9). Writes continue without a replica that is away, because their loss is recorded. An
 * undone delete would leave no trace, so it needs every replica that the sentinels or the cluster know, or that is connected.
 *
 * @throws {StoreError} STORE_UNAVAILABLE, which says whether anything was deleted
 */
export async function onAllReplicas(deps: DeleteCopiesDeps, remove: () => Promise<void>): Promise<void> {
  const before = await findLagging(deps);
  if (before !== undefined)
    throw new StoreError(
      "STORE_UNAVAILABLE",
      `nothing was deleted, because a failover could undo it: ${before}`,
    );
  await remove();
  const after = await findLagging(deps);
  if (after !== undefined)
    throw new StoreError(
      "STORE_UNAVAILABLE",
      `a failover could still undo the delete, so repeat it: ${after}`,
    );
}

/** Describes a replica that lacks some of what its primary has now. */
async function findLagging({ servers, discover, isAffected }: DeleteCopiesDeps): Promise<string | undefined> {
  const { shards } = await discover();
  const found = servers
    .primaries()
    .filter(isAffected)
    .map(async ({ name, tag, address }) => {
      const shard = shards.find(({ primary }) => nameOf(primary) === name);
      if (shard === undefined) return `redis at ${name} is being replaced as the primary`;
      const known = [...(shard.absentReplicas ?? []), ...shard.replicas].map(nameOf);
      const read = async (): Promise<Info> =>
        infoFrom(String((await servers.read(tag, [["INFO", "replication"]]))[0]));
      let info = await read();
      const offset = Number(info.get("master_repl_offset") ?? 0);
      // A server may name its replicas by other addresses than the sentinels do, so they are counted.
      const needed = Math.max(known.length, Number(info.get("connected_slaves") ?? 0));
      for (let count = 0; ; count++) {
        const current = onlineReplicas(info)
          .filter((line) => Number(/\boffset=(\d+)/.exec(line)?.[1]) >= offset)
          .map((line) => nameOf(replicaAddress(line, address)));
        if (current.length >= needed) return undefined;
        if (count === polls.countMax) {
          const replica = known.find((one) => !current.includes(one));
          return `${replica === undefined ? "a replica" : `the replica ${replica}`} of redis at ${name} is down or behind; bring it back, or remove it with SENTINEL RESET on every sentinel, or CLUSTER FORGET on every server`;
        }
        await delay(polls.periodMs);
        info = await read();
      }
    });
  return (await Promise.all(found)).find((reason) => reason !== undefined);
}
