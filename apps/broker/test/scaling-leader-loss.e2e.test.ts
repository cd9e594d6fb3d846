import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, vi } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { queryRange, reportOf } from "./support/reports.ts";
import { ScaledBrokers, scalingOf, settled } from "./support/scaled-brokers.ts";

const ids = ["a", "b", "c"];

/** The points at which a leader is killed: just after each state is committed, and just before the next one is. */
const deathsOf = (states: readonly string[]): string[] =>
  states.slice(1).flatMap((state, i) => [`after ${states[i]}`, `before ${state}`]);

/** `joining` is omitted, because a broker that starts quickly is never seen in that state. */
const deathsOut = deathsOf(["planned", "creating", "booting", "rebalancing", "active"]);
const deathsIn = deathsOf(["cordoned", "draining", "left", "deleting", "gone"]);

/** Finds broker processes with data under a directory by asking the system, because a provider may have lost track of one. */
async function processesIn(directory: string): Promise<string[]> {
  const found: string[] = [];
  for (const pid of await readdir("/proc")) {
    const command = await readFile(join("/proc", pid, "cmdline"), "utf8").catch(() => "");
    const [, nodeId] = command.split(`\0--data-dir\0${directory}/`);
    if (nodeId !== undefined) found.push(nodeId.split("/")[0]!);
  }
  return found;
}

describe.runIf(process.env.MON_TEST === "full")("a cluster whose leader is killed", () => {
  it("makes one broker, and removes one, whatever the state that the action is in", async () => {
    await using temp = await TempDirectory.create();
    await using scaled = new ScaledBrokers(temp);
    const deathFile = join(temp.path, "death");
    await using cluster = await BrokerCluster.start(ids, scaled.flags, {
      env: { DEATH_FILE: deathFile },
      preload: [import.meta.resolve("./support/mortal-leader.ts")],
    });
    await cluster.settled(ids);
    // Without a majority there would be no leader after the first death.
    await vi.waitFor(async () => {
      const { voters } = await cluster.broker("a").admin.getRaftStatus({});
      expect(voters).toHaveLength(ids.length);
    }, waiting);
    const timestampMs = Date.now() - 3_600_000;
    const reports = [reportOf("web-1", timestampMs, [{ name: "load", value: 7 }])];
    await cluster.store("a", reports);

    const scaleTo = async (brokers: number, death: string): Promise<void> => {
      await writeFile(deathFile, death);
      await scalingOf(cluster.broker("a")).setBrokers({ brokers });
      await cluster.restart(
        await Promise.race(ids.map((nodeId) => cluster.broker(nodeId).exited.then(() => nodeId))),
      );
      await settled(cluster.broker("a"), brokers);
      expect(await processesIn(scaled.directory), death).toHaveLength(brokers - ids.length);
    };
    for (const [i, death] of deathsOut.entries()) {
      await scaleTo(4, death);
      await scaleTo(3, deathsIn[i]!);
    }

    const { actions } = await scalingOf(cluster.broker("a")).listScalingDecisions({});
    expect(actions.map(({ state }) => state)).toEqual(deathsOut.flatMap(() => ["gone", "active"]));
    const { series } = await queryRange(cluster.broker("a").query, {
      name: "load",
      startMs: BigInt(timestampMs),
      endMs: BigInt(timestampMs + 1),
    });
    expect(series.map(({ points }) => points)).toEqual([[[timestampMs, 7]]]);
  });
});
