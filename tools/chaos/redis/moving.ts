import { setTimeout as delay } from "node:timers/promises";
import { ConnectError } from "@connectrpc/connect";
import { MigrationPhase } from "@mon/proto";
import { until } from "../../harness/until.ts";
import type { BrokerStore } from "./broker-store.ts";
import type { Death } from "./dying-broker.ts";
import type { FaultContext } from "./fault-context.ts";
import type { SingleBroker } from "./single-broker.ts";

/** The first crash point: the broker has recorded that it writes to both stores, but has copied nothing yet. */
export const firstDeath: Death = { moment: "after", phase: "copying", nth: 1 };

/** Throttles the migration, so that the broker can be killed in the middle of it. */
const bytesPerSecondMax = 500_000n;
/** The copy is throttled, and the workload has filled the partitions for as long as the restarts took. */
const copyMsMax = 300_000;

/**
 * Kills a broker at each step of a migration to Redis: when it starts writing to both stores, while it copies, while it
 * verifies, just before and just after it records the switch, and once it uses the new store.
 *
 * @param broker - started with {@link firstDeath}
 */
export async function killWhileMoving(
  context: FaultContext<BrokerStore>,
  broker: SingleBroker,
): Promise<void> {
  const { deployment, layout, note, random, store } = context;
  const { admin } = store;
  const oneOf = <T>(...all: readonly T[]): T => all[Math.floor(random() * all.length)]!;

  const to = `redis://${deployment.addresses[0]}?layout=${layout}`;
  const begun = admin.startMigration({ to, bytesPerSecondMax }).catch((error: unknown) => {
    // The broker may crash before it responds.
    if (!(error instanceof ConnectError)) throw error;
  });
  await broker.died();
  await begun;
  note("killed as it wrote to both");

  await broker.start();
  const partitions = 1 + Math.floor(random() * 20);
  const hasCopiedSome = async (): Promise<boolean> => {
    const { migration } = await admin.getMigration({});
    if (migration!.phase !== MigrationPhase.COPYING) throw new Error("the migration ended before the fault");
    return migration!.partitionsDone >= partitions;
  };
  await until("a migration that copies", hasCopiedSome, copyMsMax);
  await broker.kill();
  note("killed while it copied");

  await broker.start({ moment: oneOf("before", "after"), phase: "verifying", nth: oneOf(1, 2) });
  await broker.died();
  note("killed while it compared");

  for (const moment of ["before", "after"] as const) {
    await broker.start({ moment, phase: "switched", nth: 1 });
    await broker.died();
    note(`killed ${moment} the switch`);
  }

  await broker.start();
  await until(
    "a broker that is with the other store",
    async () => (await admin.status({})).store?.kind === "redis",
  );
  await delay(random() * 500);
  await broker.kill();
  await broker.start();
  note("killed with the other store");
}
