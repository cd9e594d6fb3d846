import { steadyClock } from "@mon/base/node";
import { membersWithout, safeDefaultsSince } from "@mon/cluster";
import type { HostNode } from "@mon/host-watch";
import { ByteBudget, Intake, type IntakeRules } from "@mon/intake";
import { HaNode } from "@mon/prometheus";
import {
  createHostLookup,
  FailedWrites,
  LoadShedder,
  MetadataWriter,
  MetricDescriptions,
  RejectionFile,
  Telemetry,
} from "@mon/server";
import { electionsPart, labelChangePart } from "@mon/shared-state";
import { budgetsOf, intakeOptions } from "../intake-options.ts";
import { LabelChangeNode } from "../label-change-node.ts";
import type { Context } from "./context.ts";
import type { Health } from "./health.ts";
import type { Storage } from "./storage.ts";
import type { Time } from "./time.ts";

/** The parts that validate and batch the reports of all protocols, and record their metadata. */
export interface Ingestion {
  readonly intake: Intake;
  /** Limits the bytes in flight from callers. */
  readonly budget: ByteBudget;
  /** Limits the writes that hold a part of `budget` while the CPU of a cluster's member is saturated. */
  readonly shedder: LoadShedder;
  readonly telemetry: Telemetry;
  readonly failedWrites: FailedWrites;
  readonly rejectionFile: RejectionFile;
  readonly labelChange: LabelChangeNode;
  readonly haPairs: HaNode;
  readonly metadataWriter: MetadataWriter;
  readonly descriptions: MetricDescriptions;
  readonly samplesMax: () => number;
  readonly keepsNames: () => boolean;
}

/** NaN and the infinities have a meaning in Prometheus and OpenTelemetry, and names and repeats are accepted as in Prometheus 3. */
export const foreignRules: Partial<IntakeRules> = {
  nan: "keep",
  infinite: "keep",
  utf8Names: true,
  exactRepeats: true,
};

interface IngestionDeps {
  readonly time: Time;
  readonly health: Health;
  readonly storage: Storage;
  readonly hosts: () => HostNode;
}

export function composeIngestion(
  context: Context,
  { time, health, storage, hosts }: IngestionDeps,
): Ingestion {
  const { config, inForce, created, store, cluster, clock, logger, fileOf } = context;
  const { refusal, collisions } = health;
  const { storeNode, replication, router, source, stored } = storage;
  const intake = new Intake(
    {
      store: created.store,
      allowsColumns: () => store.writesColumns,
      queue: storeNode.queue,
      routes: replication ?? router,
      refusal,
      isRefusalBrief: cluster && (() => cluster.status.expectsConfirmation),
      newestEpoch: cluster && (() => cluster.peers.newestEpoch),
      clock,
      stored,
      judge: time.clockCheck.judgeOf(undefined),
      received: (fragments, link) => {
        hosts().watch.received(fragments, link);
        // With a shared store, other members may inspect these fragments, but the sender's operator may check this broker.
        if (cluster !== undefined && replication === undefined) collisions.inspect(fragments);
      },
      receivedHistory: (fragments) => hosts().watch.receivedHistory(fragments),
      collisions,
      hostExists: createHostLookup(source, (hostId) => hosts().watch.find(hostId)),
    },
    intakeOptions(config, storeNode.retention),
  );
  const shedder = new LoadShedder({
    monotonicNow: () => performance.now(),
    busyMs: () => performance.now() - performance.nodeTiming.idleTime,
    peerBusyShare: () => cluster?.peers.peerBusyShare ?? 0,
  });
  const labelChange = new LabelChangeNode({
    part: context.log.open(labelChangePart),
    hasOlderMembers: cluster && (() => membersWithout(safeDefaultsSince, cluster.state).length > 0),
    source,
    now: time.correctedClock.now,
    logger,
  });
  return {
    intake,
    labelChange,
    // A standalone broker has no heartbeats to protect, so it queues a burst instead of refusing it.
    budget: new ByteBudget(budgetsOf(config).agents, cluster && shedder),
    shedder,
    telemetry: new Telemetry(steadyClock, intake.counters),
    failedWrites: new FailedWrites(intake.rejected),
    rejectionFile: new RejectionFile({ log: intake.rejected, path: fileOf("rejections.json"), logger }),
    haPairs: new HaNode({
      cluster: cluster?.peers,
      log: context.log.open(electionsPart),
      settings: config.ha!,
      labelsSinceMs: async () => (await labelChange.settled())?.sinceMs,
      file: fileOf("ha-series.bin"),
      now: () => clock.now(),
      monotonicNow: time.correctedClock.monotonicNow,
      logger,
    }),
    metadataWriter: new MetadataWriter({ store: replication ?? store, logger }),
    descriptions: new MetricDescriptions({
      brokerId: config.nodeId,
      cluster: cluster?.peers,
      file: fileOf("metric-metadata.json"),
      storedName: (name, kind) => intake.storedName(name, kind),
      retentionMs: () => storeNode.retention.longestMs,
      now: () => Math.round(time.knownClock.now()),
      logger,
    }),
    samplesMax: () => inForce.config.limits.samplesPerMessageMax,
    keepsNames: () => inForce.config.intake.keepNames,
  };
}
