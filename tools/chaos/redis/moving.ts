import { setTimeout as delay } from "node:timers/promises";
import { ConnectError } from "@connectrpc/connect";
import { MigrationPhase } from "@mon/proto";
import { until } from "../../harness/until.ts";
import type { BrokerStore } from "./broker-store.ts";
import type { Death } from "./dying-broker.ts";
import type { FaultContext } from "./fault-context.ts";
import type { SingleBroker } from "./single-broker.ts";

/** Where a broker dies first: when it has noted that it writes to both, and has copied nothing. */
export const firstDeath: Death = { moment: "after", phase: "copying", nth: 1 };

/** Slow enough for a broker to be caught in the middle. */
const bytesPerSecondMax = 500_000n;

/**
 * SIGKILL of a broker that moves its store to a Redis, at each step: when it begins to write to both, while it copies, while it
 * compares, just before and just after it notes the switch, and when it is with the other store.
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
    // It may die before it answers.
    if (!(error instanceof ConnectError)) throw error;
  });
  await broker.died();
  await begun;
  note("killed as it wrote to both");

  await broker.start();
  const partitions = 1 + Math.floor(random() * 20);
  await until("a migration that copies", async () => {
    const { migration } = await admin.getMigration({});
    if (migration!.phase !== MigrationPhase.COPYING) throw new Error("the migration ended before the fault");
    return migration!.partitionsDone >= partitions;
  });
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
