import { RedisStore } from "@mon/redis-store";
import { Redis } from "ioredis";
import { oldKey, putFragment, putHost } from "../../../packages/redis-store/test/support/old-layout.ts";
import { serversOf } from "../../harness/redis/deployment.ts";
import { admin, type FaultContext, type PreparationContext, primariesOf } from "./fault-context.ts";
import { runTask, type Step } from "./store-task.ts";
import { reportOf } from "./workload.ts";

/** The prefix of the old keys. */
export const upgradePrefix = "monitor";

const steps: readonly Step[] = ["after segment", "during manifest", "during old", "after old"];
const old = { hosts: 8, reports: 150, stepMs: 3_600_000 } as const;

/** Fills the old layout with some days of reports, and kills a process that migrates it at each step in turn. */
export async function killMigrators({ deployment, ledger, random, note }: PreparationContext): Promise<void> {
  const redis = new Redis({ host: "127.0.0.1", port: deployment.servers[0]!.port });
  try {
    const startMs = Date.now() - old.reports * old.stepMs;
    for (let host = 0; host < old.hosts; host++) {
      const reports = Array.from({ length: old.reports }, (_, i) =>
        reportOf(`old-${host}`, startMs + i * old.stepMs, i),
      );
      await Promise.all([
        ...reports.map((report) => putFragment(redis, report)),
        putHost(redis, reports.at(-1)!),
      ]);
      for (const [value, { hostId, timestampMs }] of reports.entries()) {
        ledger.attempt(hostId, timestampMs, value);
        ledger.acknowledge(hostId, timestampMs, performance.now());
      }
    }
    const task = { servers: serversOf(deployment), prefix: upgradePrefix, work: "migrate" } as const;
    for (const step of steps) {
      if (!(await runTask({ ...task, step, nth: 1 + Math.floor(random() * 2) })))
        throw new Error(`the migration ended before the fault ${step}`);
      note(`killed ${step}`);
      // This saves the wait for the dead process's lock.
      await redis.hset(`${upgradePrefix}:migration:{m}`, "lockedUntil", 0);
    }
  } finally {
    redis.disconnect();
  }
}

/** Waits until the store under load has moved the rest. */
export async function finishMigration(context: FaultContext): Promise<void> {
  const { store, alarm } = context;
  if (store instanceof RedisStore) await store.waitForMigration();
  const keys = (await admin(primariesOf(context)[0]!, "KEYS", "*")) as string[];
  for (const key of keys.filter((one) => oldKey.test(one))) alarm(`${key} was not removed`);
}
