import { appendFileSync } from "node:fs";
import { BrokerProcess } from "../../harness/broker-process.ts";
import { bundled, type SetUp } from "../../harness/bundled-apps.ts";
import type { Harm } from "./harmed-broker.ts";

/** The token of all callers, agents too: a broker that has tokens refuses callers without one. */
export const adminToken = `mon_${"0".repeat(16)}_${"0".repeat(43)}`;

export interface ChaosBrokerOptions {
  readonly nodeId: string;
  readonly dataDir: string;
  /** The file to which the broker's log is appended. */
  readonly logFile: string;
  readonly args: readonly string[];
  /** The root of other sources to run, such as those of a release. */
  readonly sources?: string | undefined;
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Maps the peer port of each other broker to the proxy port to use instead. */
  readonly proxies: ReadonlyMap<number, number>;
}

const preload = new URL("harmed-broker.ts", import.meta.url);

/** Bundles the broker for {@link startChaosBroker}, because starting it from its sources would take much of a round's CPU time. */
export const bundleChaosBroker: SetUp = bundled({ broker: [preload] });

/** Starts a broker whose clock can be shifted, and that reaches others through proxies. @throws {Error} when it ends before it serves */
export function startChaosBroker(options: ChaosBrokerOptions): Promise<BrokerProcess> {
  const { nodeId, dataDir, logFile, args, sources, proxies } = options;
  return BrokerProcess.start({
    dataDir,
    args: ["--node-id", nodeId, ...args],
    sources,
    preload: [preload.href],
    env: {
      ...options.env,
      MON_TOOLS_PROXIES: [...proxies].map((pair) => pair.join("=")).join(","),
      MON_ACCESS_ADMIN_TOKEN: adminToken,
    },
    token: adminToken,
    isSupervised: true,
    log(line) {
      appendFileSync(logFile, `${line}\n`);
      if (line.includes('"level":60')) console.error(line);
    },
  });
}

/** Offsets the wall clock of a broker from {@link startChaosBroker}. */
export function shiftClock(broker: BrokerProcess, clockShiftMs: number): void {
  broker.send({ clockShiftMs } satisfies Harm);
}
