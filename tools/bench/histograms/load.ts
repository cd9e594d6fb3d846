import fs from "node:fs";
import path from "node:path";
import { sendAll } from "../queries/fleet/load.ts";
import { diskBytesOf, type LoadCost, loadCost, urlOf } from "../queries/fleet/run.ts";
import { type QueryServer, startMon, startPrometheus } from "../queries/servers.ts";
import { requestsOf } from "./workload.ts";

export type ServerName = "mon" | "prometheus";

export interface Load extends LoadCost {
  /** The size of all samples in their final form, without a write-ahead log. */
  readonly compactedBytes: number;
}

/** A server counts as idle up to this share of a core. */
const idleCores = 0.15;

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
  await using server = await start(parent, name);
  await sendAll(urlOf(server), requestsOf(endMs));
  const cost = await loadCost(server, folder, idleCores);
  if (name === "prometheus") return { ...cost, compactedBytes: await snapshotBytes(server, folder) };
  // An idle broker has moved all samples of past hours to segments, and keeps the journal's files only to reuse them.
  return { ...cost, compactedBytes: cost.diskBytes - diskBytesOf(path.join(folder, "store/journal")) };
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
