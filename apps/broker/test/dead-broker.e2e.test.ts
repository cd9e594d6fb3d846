import { MemberState } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { monctl } from "./support/monctl.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";
const startMs = Date.now() - 3 * 3_600_000;
const reports = Array.from({ length: 60 }, (_, i) => ({
  hostId: `web-${i % 6}`,
  timestampMs: startMs + i * 180_000,
  value: i,
}));
const written = reports.map(({ hostId, timestampMs, value }) => `${hostId} ${timestampMs} ${value}`).sort();

async function push(cluster: BrokerCluster, nodeId: string, some: typeof reports = reports) {
  const { outcome } = await cluster.broker(nodeId).monitor.push({
    reports: some.map(({ hostId, timestampMs, value }) =>
      reportOf(hostId, timestampMs, [{ name: "load", value }]),
    ),
  });
  expect(outcome?.refusals).toEqual([]);
  return outcome!;
}

/** Returns the brokers that a response lists as missing. One that dies between two reads may be listed with several reasons. */
function absentIn({ missing }: { readonly missing: readonly string[] }): Set<string | undefined> {
  return new Set(missing.map((reason) => reason.split(":")[0]));
}

async function readBy(cluster: BrokerCluster, nodeId: string) {
  const { query } = cluster.broker(nodeId);
  const { series, summary } = await queryRange(query, { name: "load", startMs: BigInt(startMs) });
  const values = series.flatMap(({ hostId, points }) =>
    points.map(([at, value]) => `${hostId} ${at} ${value}`),
  );
  return { values: values.sort(), missing: summary.missing };
}

it("what a dead broker held is copied again from the others, by itself (P3)", async () => {
  await using cluster = await BrokerCluster.start(
    ["a", "b", "c", "d"],
    ["--set", "cluster.replaceAfterMs=1s"],
  );
  await cluster.settled(["a", "b", "c", "d"]);
  await push(cluster, "a");
  await cluster.broker("d").kill();
  await vi.waitFor(
    async () => expect(await readBy(cluster, "b")).toEqual({ values: written, missing: [] }),
    waiting,
  );
  await cluster.settled(["a", "b", "c"]);
  await expect.poll(async () => (await cluster.memberOf("d", "a"))?.state, waiting).toBe(MemberState.LEFT);
  // There are two copies again, so another broker may die.
  await cluster.broker("c").kill();
  for (const nodeId of ["a", "b"])
    await vi.waitFor(
      async () => expect(await readBy(cluster, nodeId)).toEqual({ values: written, missing: [] }),
      waiting,
    );
  // Both brokers are readmitted, although their arguments name no cluster.
  await Promise.all([cluster.restart("c"), cluster.restart("d")]);
  await cluster.settled(["a", "b", "c", "d"]);
});

it.runIf(isFull)(
  "a broker that was replaced while it did not answer joins again without a restart (P3)",
  async () => {
    await using cluster = await BrokerCluster.start(["a", "b", "c"], ["--set", "cluster.replaceAfterMs=1s"]);
    await cluster.settled(["a", "b", "c"]);
    await push(cluster, "a");
    cluster.broker("c").signal("SIGSTOP");
    await cluster.settled(["a", "b"]).finally(() => cluster.broker("c").signal("SIGCONT"));
    await cluster.settled(["a", "b", "c"]);
    await vi.waitFor(
      async () => expect(await readBy(cluster, "c")).toEqual({ values: written, missing: [] }),
      waiting,
    );
  },
);

it.runIf(isFull)(
  "each of two brokers goes on alone, and gives the other what it has missed (P3)",
  async () => {
    await using cluster = await BrokerCluster.start(["a", "b"]);
    await cluster.settled(["a", "b"]);
    const [before, during] = [reports.slice(0, 30), reports.slice(30)];
    expect(await push(cluster, "a", before)).toMatchObject({ copies: 2 });
    // Without "a", the only voter, nothing can be committed, but reports are still accepted.
    await cluster.broker("a").kill();
    await vi.waitFor(
      async () => expect(await push(cluster, "b", during)).toMatchObject({ copies: 1 }),
      waiting,
    );
    const alone = await readBy(cluster, "b");
    expect(alone.values).toEqual(written);
    expect(absentIn(alone)).toEqual(new Set(["a"]));
    const areCopied = cluster.broker("b").logged("made copies that were missing");
    await cluster.restart("a");
    await areCopied;
    await cluster.broker("b").kill();
    await vi.waitFor(async () => expect((await readBy(cluster, "a")).values).toEqual(written), waiting);
  },
);

it("where there is one copy, what a dead broker has is missing until it is back (P5)", async () => {
  await using cluster = await BrokerCluster.start(["a", "b"], ["--set", "cluster.copies=1"]);
  await cluster.settled(["a", "b"]);
  // Push through the broker that will die: the others may not know yet that it stores copies.
  await push(cluster, "b");
  await cluster.broker("b").kill();
  const alone = await readBy(cluster, "a");
  expect(alone.values.length).toBeLessThan(written.length);
  expect(absentIn(alone)).toEqual(new Set(["b"]));
  await cluster.restart("b");
  await vi.waitFor(
    async () => expect(await readBy(cluster, "a")).toEqual({ values: written, missing: [] }),
    waiting,
  );
});

it.runIf(isFull)(
  "with one copy, the data of a lost broker is restored from its backup (P5)",
  {
    timeout: 600_000,
  },
  async () => {
    const left = ["a", "b", "c", "d"];
    const ids = [...left, "e"];
    await using cluster = await BrokerCluster.start(ids, ["--set", "cluster.copies=1"]);
    await cluster.settled(ids);
    await push(cluster, "e");
    const chunks: Uint8Array[] = [];
    for await (const { chunk } of cluster.broker("e").admin.backup({})) chunks.push(chunk);
    await cluster.broker("e").kill();
    // The first removal moves its share to the others, and the second forgets the member.
    for (const state of [MemberState.LEFT, undefined]) {
      await vi.waitFor(() => cluster.broker("a").admin.remove({ nodeId: "e" }), waiting);
      await vi.waitFor(async () => expect((await cluster.memberOf("e", "a"))?.state).toBe(state), waiting);
    }
    // Queries list it as absent until the others have released the data that they held under the old ring.
    const sweeping = { ...waiting, timeout: 180_000 };
    const lost = [expect.stringContaining("without the data of e")];
    for (const nodeId of left)
      await vi.waitFor(async () => expect((await readBy(cluster, nodeId)).missing).toEqual(lost), sweeping);
    expect((await readBy(cluster, "b")).values.length).toBeLessThan(written.length);
    async function* messages() {
      for (const chunk of chunks) yield { chunk };
    }
    // The broker may have stored more after its backup, so the restore does not end the loss.
    const { lossesOpen } = await cluster.broker("a").admin.restore(messages());
    await cluster.broker("a").admin.acceptLoss({ ids: lossesOpen.map(({ id }) => id) });
    for (const nodeId of left)
      expect(await readBy(cluster, nodeId)).toEqual({ values: written, missing: [] });
    // For one hour of data a reader asks three of the four brokers, which need not include the one that restored it.
    for (const { hostId, timestampMs, value } of reports) {
      const at = BigInt(timestampMs);
      const { series } = await queryRange(cluster.broker("b").query, {
        hosts: [hostId],
        startMs: at,
        endMs: at,
      });
      expect(series.map(({ points }) => points)).toEqual([[[timestampMs, value]]]);
    }
  },
);

it.runIf(isFull)("the loss of a broker that has acknowledged samples alone is recorded (P5)", async () => {
  await using cluster = await BrokerCluster.start(["a", "b"]);
  await cluster.settled(["a", "b"]);
  await cluster.broker("a").kill();
  await vi.waitFor(() => push(cluster, "b"), waiting);
  await cluster.broker("b").kill();
  await cluster.restart("a");
  await monctl(cluster.broker("a"), "cluster", "remove", "b", "--yes");
  await cluster.settled(["a"]);
  expect((await readBy(cluster, "a")).missing).toEqual([expect.stringContaining("without the data of b")]);
});
