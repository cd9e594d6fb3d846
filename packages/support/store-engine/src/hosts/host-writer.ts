import { setImmediate as nextTurn } from "node:timers/promises";
import type { SequentialMap } from "@mon/base/internal";
import { seriesKey } from "@mon/store";
import type { Catalogue } from "@mon/store/internal";
import type { Batch } from "../database/batch.ts";
import type { BatchLog } from "../database/batch-log.ts";
import { hostKey, space } from "../database/key.ts";
import { sealed } from "../database/record.ts";
import type { Journal } from "../journal/journal.ts";
import { freeOwn } from "../memory.ts";
import type { WriterHost } from "../write/writer-host.ts";
import { catalogueKey, encodeHostState, encodeSeries } from "./host-record.ts";

export interface HostWriterDeps {
  readonly catalogue: Catalogue;
  readonly hosts: SequentialMap<WriterHost>;
  readonly journal: Journal;
  readonly batches: BatchLog;
}

type HostRecord = Parameters<Batch["putSealed"]>;

/** Limits on what is encoded between two pauses, so that the event loop is not blocked. */
const recordsPerTurn = 256;
const bytesPerTurn = 256 * 1024;
/** Limits on a batch. Handing it to LevelDB blocks the event loop, but each batch costs two syncs. */
const batchRecords = 1_024;
const batchBytes = 2 * 1024 * 1024;

/**
 * Saves the state of hosts to LevelDB: the series that have no record yet, and the last values. The catalogue is ahead of the
 * journal, so each batch first waits until the journal is durable.
 *
 * @param isRepair - whether the hosts have more than the journals gave them
 */
export async function writeHosts(
  deps: HostWriterDeps,
  hostIds: Iterable<string>,
  isRepair = false,
): Promise<void> {
  let records: HostRecord[] = [];
  let bytes = 0;
  let turnEnd = bytesPerTurn;
  /** The hosts, each with its change counter from before it was encoded. */
  const written: [WriterHost, number][] = [];
  const flush = async (): Promise<void> => {
    const flushed = records;
    records = [];
    bytes = 0;
    turnEnd = bytesPerTurn;
    await deps.journal.sync();
    await deps.batches.append((batch) => putAll(batch, flushed));
    for (const [, value] of flushed) freeOwn(value);
  };
  for (const hostId of hostIds) {
    const host = deps.hosts.get(hostId);
    if (host !== undefined) written.push([host, host.changes]);
    for (const record of recordsOf(deps, hostId, isRepair)) {
      records.push(record);
      bytes += record[0].length + record[1].length;
      if (bytes >= batchBytes || records.length === batchRecords) await flush();
      else if (bytes >= turnEnd || records.length % recordsPerTurn === 0) {
        turnEnd = bytes + bytesPerTurn;
        await nextTurn();
      }
    }
  }
  if (records.length > 0) await flush();
  for (const [host, changes] of written) host.store(changes);
}

function putAll(batch: Batch, records: readonly HostRecord[]): void {
  for (const record of records) batch.putSealed(...record);
}

function* recordsOf(
  { catalogue, hosts }: HostWriterDeps,
  hostId: string,
  isRepair: boolean,
): Generator<HostRecord> {
  const state = catalogue.host(hostId);
  if (state === undefined) return;
  const host = hosts.get(hostId);
  if (host !== undefined) {
    // Clearing the list early is safe: if the batch fails, the whole store is reloaded from disk.
    for (const series of host.takeUnrecorded()) {
      if (!state.series.has(series)) continue;
      const key = catalogueKey(hostId, seriesKey(series));
      yield [key, sealed(key, encodeSeries(series))];
    }
  }
  const key = hostKey(space.latest, hostId);
  const payload = encodeHostState(state);
  const value = sealed(key, payload);
  freeOwn(payload);
  yield [key, value, !isRepair && state.retired === undefined];
}
