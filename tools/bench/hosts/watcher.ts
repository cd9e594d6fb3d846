/**
 * Checks hosts by TCP every 30 s, and sends the parent one reading of what that cost over a period.
 *
 *     node --expose-gc bench/watcher.ts <hosts> <port that they all have on loopback> <warm-up ms> <stretch ms>
 */
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { createNodeProbes, systemClock } from "@mon/hostmgr-node";
import { startSingleMonitor } from "./single-monitor.ts";

/** The cost of watching hosts. `delay` is the event loop delay, and `lateness` is how late checks began, since the start. */
export interface WatchReading {
  readonly cpuShare: number;
  readonly delayP99Ms: number;
  readonly delayMaxMs: number;
  /** The heap in use after a garbage collection. */
  readonly heapBytes: number;
  readonly residentBytes: number;
  readonly checksPerSecond: number;
  readonly latenessP99Ms: number;
  readonly latenessMaxMs: number;
  /** The checks that were skipped or timed out since the start. */
  readonly lost: number;
}

const [hosts = 0, port = 0, warmMs = 0, stretchMs = 0] = process.argv.slice(2).map(Number);
const resolutionMs = 1;
process.once("disconnect", () => process.exit());

const probes = createNodeProbes({ ranges: ["127.0.0.0/8"] });
const monitor = startSingleMonitor({ clock: systemClock, probes, hosts, port, addressOf: () => "127.0.0.1" });
await sleep(warmMs);

const delays = monitorEventLoopDelay({ resolution: resolutionMs });
const runsBefore = monitor.stats().checks.runs;
const cpuBefore = process.cpuUsage();
const beganMs = performance.now();
delays.enable();
await sleep(stretchMs);
delays.disable();
const tookMs = performance.now() - beganMs;
const { user, system } = process.cpuUsage(cpuBefore);
const { runs, latenessMs, skipped, timeouts } = monitor.stats().checks;
globalThis.gc!();
const { heapUsed, rss } = process.memoryUsage();
const reading: WatchReading = {
  cpuShare: (user + system) / 1e3 / tookMs,
  delayP99Ms: Math.max(0, delays.percentile(99) / 1e6 - resolutionMs),
  delayMaxMs: Math.max(0, delays.max / 1e6 - resolutionMs),
  heapBytes: heapUsed,
  residentBytes: rss,
  checksPerSecond: ((runs - runsBefore) * 1e3) / tookMs,
  latenessP99Ms: latenessMs.p99,
  latenessMaxMs: latenessMs.max,
  lost: skipped + timeouts,
};
process.send!(reading);
