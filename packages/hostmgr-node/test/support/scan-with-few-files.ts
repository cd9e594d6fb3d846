/** Scans with more concurrent probes than this process has file descriptors, and prints the result. */
import { Scan } from "@mon/hostmgr/hosts";
import { LoopClock } from "../../../../tools/harness/loop-clock.ts";
import { createScanDialer } from "../../src/index.ts";

const port = Number(process.argv[2]);
const dialer = createScanDialer();
let exhausted = 0;
let windowMin = Number.POSITIVE_INFINITY;
const scan: Scan = new Scan(
  {
    ranges: ["127.9.248.0/22"],
    port,
    seed: 7,
    expected: { clusterId: "" },
    pace: { ratePerSecond: 1_000_000, concurrency: 128, timeoutMsMin: 1_000, timeoutMsMax: 1_250 },
  },
  {
    clock: new LoopClock(),
    dialer: {
      ...dialer,
      async probe(address, to, options) {
        const outcome = await dialer.probe(address, to, options);
        if (outcome === "exhausted") exhausted++;
        windowMin = Math.min(windowMin, scan.progress.window);
        return outcome;
      },
    },
  },
);
const progress = await scan.run();
process.stdout.write(JSON.stringify({ progress, exhausted, windowMin }));
