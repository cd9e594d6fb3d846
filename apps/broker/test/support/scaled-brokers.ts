import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { type Client, createClient } from "@connectrpc/connect";
import { ProcessProvider } from "@mon/hostmgr-node";
import { ScalingService } from "@mon/proto";
import { expect, vi } from "vitest";
import type { BrokerProcess } from "../../../../tools/harness/broker-process.ts";
import type { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../../tools/harness/waiting.ts";

/** Settings of a cluster that scales immediately, and only on the number of agent connections. */
export const scalesAtOnce = {
  everyMs: "250ms",
  pollMs: "250ms",
  maxBrokers: 4,
  targetConnections: 4,
  // Latency and CPU must not trigger scaling, because other tests load the machine.
  ackP95Ms: "10m",
  targetCpuPercent: 100,
  warmUpMs: 0,
  outWindowMs: "1s",
  inWindowMs: "1s",
  inPeriodMs: 0,
  inAfterOutMs: 0,
};

export const scalingFlags = (settings: Readonly<Record<string, string | number>>): string[] =>
  Object.entries(settings).flatMap(([key, value]) => ["--set", `scaling.${key}=${value}`]);

/** Brokers that a cluster has started by itself. */
export class ScaledBrokers implements AsyncDisposable {
  readonly directory: string;

  constructor(temp: TempDirectory) {
    this.directory = join(temp.path, "scaled");
  }

  /** The flags for the brokers that the test starts itself. */
  get flags(): string[] {
    return scalingFlags({ "process.directory": this.directory, ...scalesAtOnce });
  }

  /** Returns the log of a started broker, for diagnosing a failure. */
  log(nodeId: string): Promise<string> {
    return readFile(join(this.directory, nodeId, "log"), "utf8");
  }

  /** Stops the brokers, which would otherwise outlive the broker that started them. */
  async [Symbol.asyncDispose](): Promise<void> {
    const stateFolder = join(this.directory, "processes");
    const provider = new ProcessProvider({ command: ["false"], stateFolder, killAfterMs: 0 });
    const { signal } = new AbortController();
    for (const nodeId of await provider.list({ signal })) {
      // The second call kills the process.
      await provider.delete({ nodeId, key: "" }, { signal });
      await provider.delete({ nodeId, key: "" }, { signal });
    }
  }
}

export const scalingOf = (broker: BrokerProcess): Client<typeof ScalingService> =>
  createClient(ScalingService, broker.transport);

/** Returns the members of the ring as a broker sees it, or none while the ring is changing. */
export async function ringOf(broker: BrokerProcess): Promise<string[]> {
  const { ring, pending } = await broker.admin.getRing({ stale: true });
  return pending === undefined ? ring!.members.map(({ nodeId }) => nodeId) : [];
}

/** Resolves when the ring has that many brokers, no scaling action is in progress, and no process is left over. */
export async function settled(broker: BrokerProcess, brokers: number): Promise<void> {
  const scaling = scalingOf(broker);
  await vi.waitFor(
    async () => {
      const ring = await ringOf(broker);
      const { actions, orphans } = await scaling.getScaling({});
      expect([ring.length, actions, orphans]).toEqual([brokers, [], []]);
    },
    // A leaving broker hands its data off in sweeps that are a minute apart.
    { ...waiting, timeout: 300_000 },
  );
}
