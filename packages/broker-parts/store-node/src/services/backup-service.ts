import { setImmediate as nextTurn } from "node:timers/promises";
import { Code, ConnectError, type HandlerContext, type ServiceImpl } from "@connectrpc/connect";
import { type Clock, monotonicNow } from "@mon/base/internal";
import type { AdminService, RestoreRequest } from "@mon/proto";
import {
  type BrokerIdentity,
  ConcurrencyLimiter,
  connectionKey,
  durabilityMessage,
  stopping,
} from "@mon/rpc";
import type { Logger } from "@mon/runtime";
import { StoreError } from "@mon/store";
import {
  BackupError,
  type BackupSource,
  createBackup,
  type RestoreTarget,
  restoreBackup,
} from "@mon/store/backup";
import type { BackupCounts } from "@mon/store/internal";
import { Expiry, type PartitionExporter } from "@mon/store/internal";
import {
  type BackupDocument,
  type BackupState,
  restoreDocuments,
  saveState,
} from "../backups/backup-documents.ts";
import type { RemovalLog } from "../backups/removal-log.ts";
import type { LossNode } from "../losses/loss-node.ts";
import type { Retention } from "../retention.ts";
import { lossMessage } from "./loss-service.ts";

/** What the calls work with. */
export interface BackupDeps {
  readonly identity: BrokerIdentity;
  /** What is backed up. */
  readonly store: BackupSource & PartitionExporter;
  readonly losses: LossNode;
  /** What is restored into. */
  readonly target: RestoreTarget;
  /** What backups include in addition to the store. */
  readonly documents?: readonly BackupDocument[] | undefined;
  readonly state?: BackupState | undefined;
  readonly removals?: RemovalLog | undefined;
  /** Returns the id of the store's content, or "" if it has none. */
  readonly storeId: () => string;
  /** Returns the store's retention. Older data is not restored. */
  readonly retention: () => Retention;
  /** Called for each message of a restore that is not a dry run. */
  readonly onRestoring: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
}

/** A larger frame, such as a header with many hosts, is split over several messages. */
const chunkBytesMax = 524_288;
/** While a frame fills, an empty message after this time tells the caller that the work continues. */
const silenceMsMax = 500;

/** `Backup` and `Restore` of `mon.v1.AdminService`. One of each at a time. */
export function createBackupService(
  deps: BackupDeps,
): Pick<ServiceImpl<typeof AdminService>, "backup" | "restore"> {
  const backups = new ConcurrencyLimiter(1, "backup");
  const restores = new ConcurrencyLimiter(1, "restore");
  return {
    async *backup(_request, context) {
      const leave = backups.enter();
      try {
        yield* piecesOf(deps, context);
      } catch (error) {
        throw callError(deps, error);
      } finally {
        leave();
      }
    },

    async restore(requests, context) {
      const leave = restores.enter();
      const aborted = rejectOnAbort(AbortSignal.any([deps.draining, context.signal]));
      try {
        // A caller that sends nothing must not hold up the stop, and one that has given up must not hold up the next restore.
        return await Promise.race([restored(deps, requests, context), aborted.promise]);
      } catch (error) {
        throw callError(deps, error);
      } finally {
        aborted.forget();
        leave();
      }
    },
  };
}

async function* piecesOf(
  { identity, store, storeId, documents = [], state, removals, clock, logger, draining }: BackupDeps,
  context: HandlerContext,
) {
  let sentAt = monotonicNow(clock);
  let counts: BackupCounts | undefined;
  let bytes = 0;
  const signal = AbortSignal.any([context.signal, draining]);
  const saved = await saveState(documents, state, "manual", signal, removals);
  const pieces = createBackup(store, {
    createdAtMs: clock.now(),
    monVersion: identity.version,
    storeId: storeId(),
    brokerId: identity.brokerId,
    documents: saved.documents,
    signal,
    onProgress: (now) => {
      counts = now;
    },
  });
  for await (const piece of pieces) {
    for (
      let offset = 0;
      offset < piece.length || (offset === 0 && monotonicNow(clock) - sentAt > silenceMsMax);
      offset += chunkBytesMax
    ) {
      const chunk = piece.subarray(offset, offset + chunkBytesMax);
      bytes += chunk.length;
      sentAt = monotonicNow(clock);
      yield { chunk, progress: { bytes: BigInt(bytes), ...progressOf(counts) } };
    }
    // Yield to the event loop, because compressing pieces back to back would delay reports.
    await nextTurn();
  }
  logger.info({ bytes, ...counts }, "made a backup");
}

function progressOf(counts: BackupCounts | undefined) {
  if (counts === undefined) return {};
  const { partitions, partitionsDamaged, fragments, hosts } = counts;
  return {
    partitions: BigInt(partitions),
    partitionsDamaged: BigInt(partitionsDamaged),
    fragments: BigInt(fragments),
    hosts: BigInt(hosts),
  };
}

async function restored(
  { target, losses, documents = [], retention, onRestoring, clock, logger, draining }: BackupDeps,
  requests: AsyncIterable<RestoreRequest>,
  context: HandlerContext,
) {
  const messages = requests[Symbol.asyncIterator]();
  const first = await messages.next();
  const { dryRun = false, withTokens = false, samplesOnly = false } = first.done === true ? {} : first.value;
  if (withTokens) context.values.get(connectionKey).caller?.assertMayCreateTokens();
  const nowMs = clock.now();
  const kept = retention();
  const keepFromMs = nowMs - kept.defaultMs;
  const result = await restoreBackup(target, chunksOf(first, messages, dryRun ? undefined : onRestoring), {
    keepFromMs,
    ...(kept.hasRules && { keepFromMsOf: (hostId: string) => nowMs - kept.of(hostId) }),
    expiry: kept.hasSelectors ? new Expiry(kept.bySeries, nowMs) : undefined,
    dryRun,
    signal: AbortSignal.any([context.signal, draining]),
  });
  const { header, losses: _lacking, ...counts } = result;
  await losses.ledger.refresh();
  const ended = losses.ledger.restored(result, dryRun);
  await losses.sync();
  const open = (await losses.list()).filter(({ id }) => !ended.some((record) => record.id === id));
  const added = await restoreDocuments(samplesOnly ? [] : documents, header.documents ?? {}, {
    dryRun,
    withTokens,
  });
  if (!dryRun) logger.info({ ...counts, added, createdAtMs: header.createdAtMs }, "restored a backup");
  return {
    partitions: BigInt(result.partitions),
    fragments: BigInt(result.fragments),
    fragmentsPastRetention: BigInt(result.fragmentsPastRetention),
    hosts: BigInt(result.hosts),
    hostsPastRetention: BigInt(result.hostsPastRetention),
    partitionsDamaged: BigInt(result.partitionsDamaged),
    bytes: BigInt(result.bytes),
    durability: durabilityMessage(result.durability),
    keepFromMs: BigInt(keepFromMs),
    retention: JSON.stringify(kept.summary),
    added,
    lossesEnded: ended.map(lossMessage),
    lossesOpen: open.map(lossMessage),
  };
}

async function* chunksOf(
  first: IteratorResult<RestoreRequest>,
  messages: AsyncIterator<RestoreRequest>,
  onMessage?: () => void,
) {
  for (let next = first; !next.done; next = await messages.next()) {
    onMessage?.();
    yield next.value.chunk;
    await nextTurn();
  }
}

/** Returns a promise that rejects when a signal aborts, and a function that removes its listener. */
function rejectOnAbort(signal: AbortSignal): {
  readonly promise: Promise<never>;
  readonly forget: () => void;
} {
  const { promise, reject } = Promise.withResolvers<never>();
  const onAbort = (): void => reject(signal.reason);
  signal.addEventListener("abort", onAbort, { once: true });
  if (signal.aborted) onAbort();
  return { promise, forget: () => signal.removeEventListener("abort", onAbort) };
}

/** Converts an error to the one that the caller should receive. */
function callError({ draining }: BackupDeps, error: unknown): unknown {
  if (draining.aborted) return stopping();
  if (!(error instanceof StoreError)) return error;
  const isCallers =
    error instanceof BackupError ||
    error.code === "STORE_FRAGMENT_INVALID" ||
    error.code === "STORE_CHUNK_INVALID";
  const code = isCallers ? Code.InvalidArgument : Code.Unavailable;
  return new ConnectError(error.message, code, undefined, undefined, error);
}
