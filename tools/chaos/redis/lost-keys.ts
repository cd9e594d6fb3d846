import type { RedisServer } from "../../harness/redis/redis-server.ts";
import { until } from "../../harness/until.ts";
import { admin, type FaultContext, flush, pick, primariesOf, replicasInSync } from "./fault-context.ts";

const flushesMax = 50;

/**
 * Promotes a replica that lacks the newest segment, before the segment's journal is deleted. The store must make it again. It also records
 * that the replica has lost writes, and that record is ended, as an operator would.
 */
export async function loseNewSegment(context: FaultContext): Promise<void> {
  const { deployment, prefix, store, note } = context;
  const keysOf = async (server: RedisServer, kind: string): Promise<string[]> =>
    (await admin(server, "KEYS", `${prefix}:${kind}:*`)) as string[];
  const others: RedisServer[] = [];
  for (const server of primariesOf(context))
    if ((await keysOf(server, "manifest")).length === 0) others.push(server);
  const primary = pick(context, others);
  const port = Number(/slave0:.*?port=(\d+)/.exec(String(await admin(primary, "INFO", "replication")))![1]);
  const replica = deployment.servers.find((server) => server.port === port)!;
  const before = await keysOf(replica, "blob");
  replica.signal("SIGSTOP");
  try {
    await admin(primary, "CLIENT", "KILL", "TYPE", "replica");
    for (let i = 0; (await keysOf(primary, "blob")).every((key) => before.includes(key)); i++) {
      if (i === flushesMax) throw new Error(`none of ${flushesMax} flushes went to the chosen primary`);
      await flush(context);
    }
    await primary.kill();
  } finally {
    replica.signal("SIGCONT");
  }
  note("primaries killed with a new segment");
  await until("the replica's promotion", () => primariesOf(context).includes(replica), 60_000);
  await primary.start();
  await replicasInSync(context);
  await store.checkForLosses();
  await until(
    "the segment to be made again",
    async () => {
      await flush(context);
      await store.verify({ bytesPerSecondMax: Number.POSITIVE_INFINITY });
      return (await store.lossRecords()).every(({ reason }) => reason.includes("redis at"));
    },
    60_000,
  );
  for (const { id } of await store.lossRecords()) await store.endLoss(id);
}

/** Deletes the manifest and the records. The store must record that, and list all its segments and journals again. */
export async function loseManifest(context: FaultContext): Promise<void> {
  const { prefix, store, workload, note } = context;
  const server = primariesOf(context)[0]!;
  await flush(context);
  await workload.flows("a flush");
  const kinds = ["manifest", "records", "blobs"];
  const keys = await Promise.all(kinds.map((kind) => admin(server, "KEYS", `${prefix}:${kind}:*`)));
  await admin(server, "DEL", ...(keys as string[][]).flat());
  note("manifests deleted");
  const isOfManifest = ({ reason }: { readonly reason: string }): boolean =>
    reason.includes("redis has lost stored data");
  await until("the loss to be recorded", async () =>
    (await store.lossRecords().catch(() => [])).some(isOfManifest),
  );
  await workload.flows("the loss");
  for (const { id } of (await store.lossRecords()).filter(isOfManifest)) await store.endLoss(id);
}
