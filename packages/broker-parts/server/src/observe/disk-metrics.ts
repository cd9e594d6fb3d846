import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { statfs } from "node:fs/promises";
import { latestWithin } from "@mon/base/node";
import { addCounter, addDurationHistograms, RollingLatency } from "@mon/runtime";
import { Gauge, type Registry } from "prom-client";

/** The diagnostics channels that publish sync durations, for each log. */
const channels = { reports: "mon:level-store:sync", cluster: "mon:raft-level:sync" } as const;
/** The unit in which Linux counts what a process reads from disks and writes to them, in bytes. */
const blockBytes = 512;
/** The rules about the broker read these metrics, so they wait only this long for a hung disk. */
const diskWaitMs = 2_000;

/** Metrics of disk use: space, bytes read and written, and sync durations. */
export class DiskMetrics {
  readonly #syncs = Object.entries(channels).map(([log, channel]) => {
    const latency = new RollingLatency();
    const synced = (message: unknown): void =>
      latency.record((message as { readonly durationMs: number }).durationMs);
    return { log, channel, latency, synced };
  });

  start(): void {
    for (const { channel, synced } of this.#syncs) subscribe(channel, synced);
  }

  stop(): void {
    for (const { channel, synced } of this.#syncs) unsubscribe(channel, synced);
  }

  /** @param directory - the data directory */
  addTo(registry: Registry, directory: string): void {
    addDurationHistograms(
      registry,
      "mon_disk_sync_duration_seconds",
      "Duration of disk syncs, by log: the journal of reports (including the write), or the Raft log of the cluster.",
      () => this.#syncs.map(({ log, latency }) => [{ log }, latency] as const),
    );
    // These counters exist only on Linux, because other systems count in other units.
    if (process.platform === "linux") {
      addCounter(registry, "mon_disk_read_bytes_total", "Bytes read from disks, not from caches.", () => {
        return process.resourceUsage().fsRead * blockBytes;
      });
      addCounter(registry, "mon_disk_written_bytes_total", "Bytes written to disks.", () => {
        return process.resourceUsage().fsWrite * blockBytes;
      });
    }
    // A broker with a remote store may have no data directory.
    const measure = latestWithin(diskWaitMs, () => statfs(directory).catch(() => undefined));
    const space = (
      name: string,
      help: string,
      read: (blocks: { bavail: number; bfree: number; blocks: number }) => number,
    ) =>
      new Gauge({
        name,
        help,
        registers: [registry],
        async collect() {
          const found = await measure();
          if (found === undefined) this.remove();
          else this.set(read(found) * found.bsize);
        },
      });
    space(
      "mon_disk_free_bytes",
      "Free bytes on the file system of the data directory.",
      ({ bavail }) => bavail,
    );
    space(
      "mon_disk_used_bytes",
      "Used bytes on the file system of the data directory. Blocks reserved for root are neither used nor free.",
      ({ blocks, bfree }) => blocks - bfree,
    );
    space("mon_disk_size_bytes", "The size of the file system that the data directory is on.", (disk) => {
      return disk.blocks;
    });
  }
}
