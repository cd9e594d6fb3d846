import type { MessageInitShape } from "@bufbuild/protobuf";
import type { StoreServerSchema } from "@mon/proto";
import type { ServerFacts } from "@mon/redis-store/internal";
import type { AnyRedisStore } from "./redis-part.ts";

/** Returns the status of each primary of an open store, for `monctl status` and the console. */
export async function redisServers(
  store: AnyRedisStore | undefined,
): Promise<MessageInitShape<typeof StoreServerSchema>[]> {
  const { servers } = store ?? {};
  if (store === undefined || servers === undefined) return [];
  const facts = new Map(servers.facts().map((one) => [one.name, one]));
  const uses = new Map(
    servers.use().flatMap((use) => (use.purpose === "write" ? [[use.name, use] as const] : [])),
  );
  return (await store.health()).map((health) => {
    const { name, problem = "", usedBytes, maxMemoryBytes, fragmentation, replicas } = health;
    const fact = facts.get(name);
    const use = uses.get(name);
    return {
      name,
      version: fact?.version ?? "",
      problem,
      replicas,
      replicaNames: [...(health.replicaNames ?? [])],
      persistence: fact === undefined ? "" : persistenceOf(fact),
      bytes: BigInt(usedBytes),
      bytesMax: BigInt(maxMemoryBytes ?? fact?.maxMemoryBytes ?? 0),
      fragmentation,
      breaker: use?.breaker ?? "",
      connections: use?.connections ?? 0,
      connectionsMax: use?.connectionsMax ?? 0,
      evictionPolicy: fact?.evictionPolicy ?? "",
    };
  });
}

/** Describes a server's persistence. */
function persistenceOf({ appendOnly, appendFsync, save }: ServerFacts): string {
  if (appendOnly) return `append-only file${appendFsync === undefined ? "" : `, synced ${appendFsync}`}`;
  if (save === undefined) return "";
  return save === "" ? "nothing" : "snapshots";
}
