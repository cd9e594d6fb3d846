import type { Replication, Router } from "@mon/cluster-node/member";
import { ByteBudget, type Intake, storedOf } from "@mon/intake";
import { type QuerySource, StoreSource } from "@mon/query";
import { reportingLosses } from "@mon/query-node";
import { WatchHub } from "@mon/rpc";
import { ReportAges } from "@mon/server";
import type { Fragment } from "@mon/store";
import type { OpenAccount } from "@mon/store/internal";
import { LossNode, StoreNode } from "@mon/store-node";
import { budgetsOf, intakeRules } from "../intake-options.ts";
import type { Backups } from "./backups.ts";
import { ownStoreSize } from "./capacity.ts";
import { clusterForLosses } from "./cluster-views.ts";
import type { Context } from "./context.ts";
import type { Health } from "./health.ts";
import type { Time } from "./time.ts";

/** Where reports are stored: in this broker's store, or in those of the brokers that own them. */
export interface Storage {
  readonly storeNode: StoreNode;
  /** Keeps copies on other brokers. It is undefined for a standalone broker, and with a shared store. */
  readonly replication: Replication | undefined;
  /** Sends a report to the one broker that writes it to a shared store. It is undefined for a standalone broker. */
  readonly router: Router | undefined;
  /** What queries read: the store, or the union of all copies. */
  readonly source: QuerySource;
  /** Limits the bytes in flight from other brokers. Agents have their own budget, so that no two brokers wait for each other. */
  readonly peerBudget: ByteBudget;
  readonly watchHub: WatchHub;
  readonly ages: ReportAges;
  /** Must be called with all fragments that this broker has stored. */
  readonly stored: (fragments: readonly Fragment[]) => void;
}

interface StorageDeps {
  readonly time: Time;
  readonly health: Health;
  readonly backups: Backups;
  readonly intake: () => Intake;
  /** Opens an account that shares the limit on the memory of queries. */
  readonly openAccount: (reader: "client" | "broker") => ReturnType<OpenAccount>;
  readonly isConfigSettled: () => boolean;
  readonly isOverloaded: () => boolean;
}

export function composeStorage(
  context: Context,
  { time, health, backups, intake, openAccount, isConfigSettled, isOverloaded }: StorageDeps,
): Storage {
  const { config, inForce, identity, created, migrations, store, cluster, member, clock, logger } = context;
  const { knownClock, clockCheck, clockProblem } = time;
  const { collisions, refusal } = health;
  const { draining } = health.lifecycle;
  const peerBudget = new ByteBudget(budgetsOf(config).peers);
  const watchHub = new WatchHub();
  const ages = new ReportAges();
  const stored = (fragments: readonly Fragment[]): void => {
    watchHub.show(fragments);
    ages.record(fragments, clock.now());
    collisions.inspect(fragments);
  };
  const forgetRepeats = (): void => intake().forgetRepeats();

  const losses = new LossNode({
    config,
    created,
    migrations,
    cluster: cluster && clusterForLosses(cluster),
    clock: knownClock,
    logger,
  });
  const replication =
    cluster &&
    member &&
    created.ownStore &&
    new member.Replication({
      cluster,
      store: created.ownStore,
      dataDir: config.dataDir,
      storeSize: () => ownStoreSize(context),
      losses,
      recordDelete: (deletion, apply) => storeNode.deletes.record(deletion, apply),
      watchHub,
      stored,
      receivedCopies: (fragments) => collisions.inspectCopies(fragments),
      budget: peerBudget,
      openAccount: () => openAccount("broker"),
      queryBytesMax: config.query.memoryBytesMax,
      isOverloaded,
      knownNow: knownClock.now,
      draining,
      logger,
      retentionMs: () => storeNode.copyRetentionMs,
      copyBytesPerSecondMax: config.cluster.copyBytesPerSecondMax,
      epochChanged: forgetRepeats,
    });
  const router =
    cluster &&
    member &&
    new member.Router({
      cluster: cluster.peers,
      store: {
        write: async (fragments) => {
          const fates = await store.write(fragments);
          stored(storedOf(fragments, fates));
          return fates;
        },
      },
      ringChanged: forgetRepeats,
    });

  const followRetention = (): void => intake().configure(intakeRules(inForce.config, storeNode.retention));
  const storeNode: StoreNode = new StoreNode({
    config,
    identity,
    created,
    migrations,
    losses,
    clock: knownClock,
    clockProblem,
    clockCheck,
    draining,
    logger,
    restoreTarget: replication && member && new member.OwnersTarget(replication),
    backupDocuments: backups.documents,
    backupState: backups.state,
    backupCluster: cluster?.peers,
    writeTo: (other) => intake().writeTo(other),
    take: (fragments) => intake().takeQueued(fragments),
    isRefusing: () => refusal() !== undefined,
    isConfigSettled,
    share: router,
    contentChanged: forgetRepeats,
    switched: () => {
      forgetRepeats();
      followRetention();
    },
    retentionChanged: followRetention,
    cluster: cluster?.peers,
  });
  const shared = router && new member.SharedSource({ nodeId: cluster.nodeId, store, router });
  const source = reportingLosses(
    replication ?? shared ?? new StoreSource(store, () => openAccount("client")),
    losses.ledger,
  );
  return { storeNode, replication, router, source, peerBudget, watchHub, ages, stored };
}
