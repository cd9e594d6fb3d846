import { randomBytes } from "node:crypto";
import type { Fragment, Partition, WriteFate } from "@mon/store";
import type { ChunkVersion, Expiry, SeriesLimits } from "@mon/store/internal";
import { ChangeReader } from "./changes/change-reader.ts";
import { ChangeWriter } from "./changes/change-writer.ts";
import { Cleaner } from "./clean/cleaner.ts";
import { LostKeysCheck } from "./clean/lost-keys-check.ts";
import { SeriesExpirer } from "./clean/series-expirer.ts";
import { EncoderThread } from "./encoder-thread.ts";
import type { KeySpace } from "./keys/key-space.ts";
import type { ServersOptions } from "./options.ts";
import { resolveServersOptions } from "./options.ts";
import { ReportQueue, type ReportQueueOptions } from "./queue/report-queue.ts";
import { Mirror } from "./read/mirror.ts";
import { ReadCaches } from "./read/read-caches.ts";
import { SampleReader } from "./read/sample-reader.ts";
import { SelectionCache } from "./read/selection-cache.ts";
import { KnownSeriesLists } from "./series-lists/known-series-lists.ts";
import { SegmentGate } from "./servers/segment-gate.ts";
import { commandsOf } from "./servers/server-commands.ts";
import { ServerWatch, type ServerWatchDeps } from "./servers/server-watch.ts";
import type { Servers } from "./servers/servers.ts";
import { isPrimaryAt } from "./servers/topology-source.ts";
import type { RedisStoreOptions, ResolvedStoreOptions } from "./store-options.ts";
import { Backlog } from "./upkeep/backlog.ts";
import { DutyCycle } from "./upkeep/duty-cycle.ts";
import { Packer } from "./upkeep/packer.ts";
import { Trimmer } from "./upkeep/trimmer.ts";
import { ColumnWriter } from "./write/column-writer.ts";
import { Registry } from "./write/registry.ts";
import { Writer } from "./write/writer.ts";
import { WriterHosts } from "./write/writer-hosts.ts";

/** Collaborators and options of a Redis store. */
export interface RedisStoreDeps extends ServerWatchDeps {
  /** The Redis servers and the settings of the connections to them. */
  readonly servers: ServersOptions;
  /**
   * Whether this broker should pack a block. By default it packs all. Brokers that share a Redis divide the work by the hash
   * ring. It is harmless if two of them pack the same block.
   */
  readonly owns?: (partition: Partition) => boolean;
  /**
   * Whether the store may begin to write segments, after which releases up to 0.2.0 cannot open it. By default it may. In any
   * case it waits until no process of release 0.2.0 has used the servers for ten minutes.
   */
  readonly allowsSegments?: () => boolean;
  /** The chunk version to write until segments are allowed: the newest that every process on these servers reads. Default 1. */
  readonly chunkVersion?: () => ChunkVersion;
  /**
   * Returns the current expiry, if some series are kept for less time than `options.retentionMs`. Reads follow it at once, and `clean`
   * frees the memory. Only the packed layout supports it.
   */
  readonly expiry?: () => Expiry | undefined;
  readonly options?: RedisStoreOptions;
  /** Limits of the report queue. */
  readonly queue?: ReportQueueOptions;
}

/** The components of an open store. */
export interface StoreParts {
  readonly servers: Servers;
  readonly keys: KeySpace;
  readonly seriesLists: KnownSeriesLists;
  readonly caches: ReadCaches;
  readonly watch: ServerWatch;
  readonly changes: ChangeWriter;
  readonly changeReader: ChangeReader;
  readonly writerHosts: WriterHosts;
  readonly registry: Registry;
  readonly writer: Writer;
  readonly columnWriter: ColumnWriter;
  readonly mirror: Mirror;
  readonly selections: SelectionCache;
  readonly reader: SampleReader;
  readonly encoder: EncoderThread;
  readonly packer: Packer;
  readonly backlog: Backlog;
  readonly trimmer: Trimmer;
  readonly cleaner: Cleaner;
  readonly lostKeys: LostKeysCheck;
  readonly queue: ReportQueue;
}

/** What the components need from the store that owns them. */
export interface PartsOwner {
  readonly keys: KeySpace;
  readonly options: ResolvedStoreOptions;
  readonly limits: SeriesLimits;
  /** Writes fragments without enforcing the series limits of their hosts. */
  readonly write: (fragments: readonly Fragment[]) => Promise<readonly WriteFate[]>;
  readonly isWriting: () => boolean;
}

/** Packing may take a quarter of the time while writes are pending. */
const packingDutyCycle = { restsPerWork: 3, restMsMax: 1_000 };

/** Connects the parts of a store with each other. It starts none of them. */
export function createParts(servers: Servers, deps: RedisStoreDeps, owner: PartsOwner): StoreParts {
  const { now } = deps;
  const { keys, options, limits, write } = owner;
  const { bucketMs, hostIdleMs, hostBytesMax, retentionMs, hostRetentionMs } = options;
  const base = { servers, keys, seriesLists: new KnownSeriesLists(), now };
  const connection = resolveServersOptions(deps.servers);
  const watch = new ServerWatch(
    {
      servers: commandsOf(servers),
      keys,
      layout: "packed",
      policy: options,
      topologyRefusal: () => servers.topologyRefusal,
      isPrimary: (address) => isPrimaryAt(address, connection),
    },
    deps,
  );
  const { guard } = watch;
  const { copies } = guard;
  const changes = new ChangeWriter(servers, keys, copies);
  const writerHosts = new WriterHosts({ ...base, bucketMs, hostsMax: options.rememberedHosts });
  const registry = new Registry(servers, keys, copies);
  const mirror = new Mirror(
    {
      ...base,
      written: () => writerHosts.registered(),
      register: (hostIds) => registry.registerHosts(hostIds),
      areResumptionsRegistered: () => watch.areResumptionsRegistered(),
    },
    { ...limits, hostIdleMs, hostBytesMax },
  );
  const caches = new ReadCaches(options.chunkCacheBytesMax);
  const reader = new SampleReader({
    ...base,
    caches,
    lossesIn: (range) => watch.lossesIn(range, now() - retentionMs(range.hostId)),
    seriesOf: (hostId) => mirror.seriesOf(hostId),
  });

  const packing = { ...base, mirror, retentionMs, encoder: new EncoderThread() };
  const gate = new SegmentGate(watch, deps.allowsSegments ?? (() => true));
  const packer = new Packer({
    ...packing,
    owns: deps.owns ?? (() => true),
    writesSegments: () => gate.isOpen(),
    chunkVersion: deps.chunkVersion,
    dutyCycle: new DutyCycle({ ...packingDutyCycle, isBusy: owner.isWriting }),
  });
  const backlog = new Backlog((partition) => packer.packNow(partition), now);
  const writer = new Writer(
    { ...base, writerHosts, storedHosts: mirror.stored, registry, backlog, options: { ...options, copies } },
    limits,
  );
  const columnWriter = new ColumnWriter({
    ...packing,
    writer,
    packer,
    copies,
    writesSegments: () => gate.isOpen(),
  });
  const trimmer = new Trimmer({ ...packing, registry, writerHosts });
  const restoring = { ...base, registry, writerHosts, hostRetentionMs, write };
  const { expiry = () => undefined, chunkVersion = () => 1 } = deps;
  const expirer = new SeriesExpirer({ ...packing, ...restoring, store: reader, chunkVersion, expiry });
  const cleaner = new Cleaner({ ...restoring, expirer, retentionMs, mirror, trimmer });
  const lostKeys = new LostKeysCheck({
    ...restoring,
    onRestored: () => changes.logAll(),
    trimmedBefore: (hostId) => trimmer.seriesBefore(hostId),
  });
  const queue = new ReportQueue(
    { servers, keys, consumer: randomBytes(8).toString("hex"), guard },
    deps.queue,
  );
  return {
    ...packing,
    caches,
    watch,
    changes,
    changeReader: new ChangeReader({ servers, keys, watch, expiry }),
    writerHosts,
    registry,
    writer,
    columnWriter,
    selections: new SelectionCache(mirror),
    reader,
    packer,
    backlog,
    trimmer,
    cleaner,
    lostKeys,
    queue,
  };
}
