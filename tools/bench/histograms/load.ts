import fs from "node:fs";
import path from "node:path";
import { LevelStore } from "@mon/level-store";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { sendAll } from "../queries/fleet/load.ts";
import { diskBytesOf, type LoadCost, loadCost, urlOf } from "../queries/fleet/run.ts";
import { type QueryServer, startMon, startPrometheus } from "../queries/servers.ts";
import { requestsOf } from "./workload.ts";

export type ServerName = "mon" | "prometheus";

export interface Load extends LoadCost {
  /** The size of all samples in their final form, without a write-ahead log. */
  readonly compactedBytes: number;
}

/** Starts a server on its data, without a cache of results. */
export function start(parent: string, name: ServerName): Promise<QueryServer> {
  const folder = path.join(parent, name);
  return name === "mon"
    ? startMon(folder, ["query.cacheBytesMax=0"])
    : startPrometheus(folder, [
        "--enable-feature=native-histograms",
        "--web.enable-admin-api",
        "--query.timeout=5m",
      ]);
}

/** Loads an empty server, and waits until its background work has ended. */
export async function load(parent: string, name: ServerName, endMs: number): Promise<Load> {
  const folder = path.join(parent, name);
  fs.rmSync(folder, { recursive: true, force: true });
  await using running = new AsyncDisposableStack();
  const server = running.use(await start(parent, name));
  await sendAll(urlOf(server), requestsOf(endMs));
  const cost = await loadCost(server, folder);
  if (name === "prometheus") return { ...cost, compactedBytes: await snapshotBytes(server, folder) };
  await running.disposeAsync();
  return { ...cost, compactedBytes: await flushedBytes(path.join(folder, "store")) };
}

/** Flushes the journal of a copy of mon's store, and returns the size of all its other files. */
async function flushedBytes(original: string): Promise<number> {
  await using temp = await TempDirectory.create();
  const directory = path.join(temp.path, "store");
  fs.cpSync(original, directory, { recursive: true });
  let nowMs = Date.now();
  await using store = new LevelStore({ directory, now: () => nowMs });
  await store.open();
  // The journal is flushed when it is half an hour old.
  nowMs += 3_600_000;
  await store.pack(nowMs);
  await store.close();
  return diskBytesOf(directory) - diskBytesOf(path.join(directory, "journal"));
}

/** A snapshot has Prometheus's blocks, and one more for the samples that are only in its memory and its log. */
async function snapshotBytes(server: QueryServer, folder: string): Promise<number> {
  const response = await fetch(`${urlOf(server)}/api/v1/admin/tsdb/snapshot`, { method: "POST" });
  const body = await response.text();
  if (!response.ok) throw new Error(`Prometheus could not take a snapshot: ${response.status} ${body}`);
  const snapshots = path.join(folder, "storage/snapshots");
  const bytes = diskBytesOf(snapshots);
  fs.rmSync(snapshots, { recursive: true });
  return bytes;
}
