import { Code } from "@connectrpc/connect";
import { Durability, PeerHealth } from "@mon/proto";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { queryRange, reportOf } from "./support/reports.ts";

/** Allows for starting several Node processes on a busy machine. */
const timeout = 300_000;
const hourMs = 3_600_000;
const startMs = Date.now() - 6 * hourMs;
const hosts = Array.from({ length: 8 }, (_, i) => `web-${i}`);

/** A value for each host and ten minutes of the past hours. */
const reports = hosts.flatMap((hostId, h) =>
  Array.from({ length: 36 }, (_, i) => ({ hostId, timestampMs: startMs + i * 600_000, value: 100 * h + i })),
);

let cluster: BrokerCluster;
beforeAll(async () => {
  cluster = await BrokerCluster.start(["a", "b", "c"]);
  await cluster.settled(["a", "b", "c"]);
}, timeout);
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
});

/** Reads all written data through one broker, along with whether the response is partial. */
async function readBy(nodeId: string) {
  const { series, summary } = await queryRange(cluster.broker(nodeId).query, {
    name: "load",
    startMs: BigInt(startMs),
  });
  return {
    values: series.flatMap(({ hostId, points }) => points.map(([at, value]) => `${hostId} ${at} ${value}`)),
    missing: summary.missing,
  };
}

/** The same by PromQL, which asks members for many hosts at once. */
async function selectBy(nodeId: string) {
  const response = await fetch(`${cluster.broker(nodeId).httpUrl}/api/v1/query?query=load[1d]`);
  const { data, warnings = [] } = (await response.json()) as {
    data: { result: { metric: { instance: string }; values: [number, string][] }[] };
    warnings?: string[];
  };
  return {
    values: data.result.flatMap(({ metric, values }) =>
      values.map(([at, value]) => `${metric.instance} ${Math.round(1_000 * at)} ${value}`),
    ),
    missing: warnings,
  };
}

/** Returns the first response that is not partial. On a busy machine, members may time out, which the response reports. */
function whole(read: typeof readBy, nodeId: string): Promise<string[]> {
  return vi.waitFor(async () => {
    const { values, missing } = await read(nodeId);
    expect(missing).toEqual([]);
    return values;
  }, waiting);
}

const written = reports.map(({ hostId, timestampMs, value }) => `${hostId} ${timestampMs} ${value}`);

describe("brokers with stores of their own", { timeout }, () => {
  it("store each report in two copies, on disk, whichever of them takes it (P1)", async () => {
    for (const [i, nodeId] of ["a", "b", "c"].entries()) {
      const batch = reports
        .filter((_, index) => index % 3 === i)
        .map(({ hostId, timestampMs, value }) => reportOf(hostId, timestampMs, [{ name: "load", value }]));
      const stored = { refusals: [], rejections: [], durability: Durability.FSYNC, copies: 2 };
      // On a busy machine brokers may be too slow for each other, and refuse reports for now.
      await vi.waitFor(async () => {
        const { outcome } = await cluster.broker(nodeId).monitor.push({ reports: batch });
        expect(outcome).toMatchObject(stored);
      }, waiting);
    }
  });

  it("answer from all together, each alike (P5)", async () => {
    for (const nodeId of ["a", "b", "c"]) {
      expect(await whole(readBy, nodeId)).toEqual(written);
      expect(await whole(selectBy, nodeId)).toEqual(written);
      const { query } = cluster.broker(nodeId);
      // Filter by host, because brokers write host health series under their own names.
      const latest = await query.queryLatest({ hosts });
      expect(latest.hosts.map(({ hostId, values }) => [hostId, values[0]?.sample?.value])).toEqual(
        hosts.map((hostId, h) => [hostId, 100 * h + 35]),
      );
      expect((await query.listHosts({ prefix: "web-" })).hosts.map(({ hostId }) => hostId)).toEqual(hosts);
      expect((await query.listMetrics({ hosts })).metrics).toMatchObject([
        { name: "load", series: hosts.length },
      ]);
    }
  });

  it("show watchers of one of them what any of them receives, once", async () => {
    const ended = new AbortController();
    // Each watcher holds a stream to every other broker, which must not keep further calls waiting.
    for (let i = 0; i < 40; i++) {
      const idle = cluster.broker("c").query.watch({ hosts: ["silent"] }, { signal: ended.signal });
      idle[Symbol.asyncIterator]()
        .next()
        .catch(() => {});
    }
    const watching = cluster.broker("c").query.watch({ hosts: ["watched"] }, { signal: ended.signal });
    const shown: bigint[] = [];
    const takers = new Set<number>();
    // Reports that a broker stores before the watch reaches it are not delivered.
    const seen = (async () => {
      for await (const each of watching) {
        shown.push(...each.reports.map(({ timestampMs }) => timestampMs));
        for (const at of shown) takers.add(Number(at) % 3);
        if (takers.size === 3 && shown.length >= 6) return;
      }
    })();
    const now = Date.now();
    let at = 0;
    const pushing = setInterval(() => {
      const nodeId = ["a", "b", "c"][at % 3]!;
      const report = reportOf("watched", now - 1_000 + at++, [{ name: "seen", value: at }]);
      // The last request may be cut off when a broker is stopped.
      cluster
        .broker(nodeId)
        .monitor.push({ reports: [report] })
        .catch(() => {});
    }, 50);
    await seen;
    clearInterval(pushing);
    ended.abort();
    expect(new Set(shown).size).toBe(shown.length);
    expect(takers.size).toBe(3);
  });

  it("know what a host has registered with, whomever it told", async () => {
    const registered = await cluster
      .broker("a")
      .monitor.register({ hostId: "web-0", agentName: "test", agentVersion: "1.2.3" });
    expect(registered.brokerAddresses).toEqual(
      ["a", "b", "c"].map((nodeId) => `127.0.0.1:${cluster.broker(nodeId).grpcPort}`),
    );
    for (const nodeId of ["a", "b", "c"]) {
      const { hosts } = await cluster.broker(nodeId).query.listHosts({ prefix: "web-0" });
      expect(hosts[0]?.metadata).toMatchObject({ agent_name: "test", agent_version: "1.2.3" });
    }
    await cluster.broker("a").monitor.heartbeat({ hostId: "web-0" });
    for (const nodeId of ["a", "b", "c"])
      await vi.waitFor(
        async () => {
          const { hosts } = await cluster.broker(nodeId).query.listHosts({ prefix: "web-0" });
          expect(hosts[0]?.lastHeartbeatMs).toBeGreaterThan(0n);
        },
        { ...waiting, timeout: 10_000 },
      );
  });

  it("lose nothing when one is killed, and say so: all answers are whole (P3)", async () => {
    // Until then, the series that brokers wrote about themselves before all had joined may have only one copy.
    await cluster.cleared("a");
    await cluster.broker("b").kill();
    for (const nodeId of ["a", "c"]) expect(await whole(readBy, nodeId)).toEqual(written);
    expect(await whole(selectBy, "a")).toEqual(written);
    const { admin, query } = cluster.broker("a");
    await vi.waitFor(async () => {
      const { members } = await admin.listMembers({});
      const { health } = members.find(({ facts }) => facts?.nodeId === "b")!;
      // On a busy machine the broker may be marked down before the test sees it as suspect.
      expect([PeerHealth.SUSPECT, PeerHealth.DOWN]).toContain(health);
    }, waiting);
    // A new watch receives the reports that the remaining brokers store.
    const ended = new AbortController();
    const watching = query.watch({ hosts: ["watched"] }, { signal: ended.signal })[Symbol.asyncIterator]();
    const pushing = setInterval(() => {
      const report = reportOf("watched", Date.now(), [{ name: "seen", value: 1 }]);
      // The last request may be cut off when a broker is stopped.
      cluster
        .broker("c")
        .monitor.push({ reports: [report] })
        .catch(() => {});
    }, 50);
    const shown = await watching.next().finally(() => clearInterval(pushing));
    ended.abort();
    // The message has one report, or all that have arrived since.
    expect(shown.value.reports[0]).toMatchObject({ hostId: "watched" });
    await cluster.restart("b");
    await cluster.settled(["a", "b", "c"]);
    expect(await whole(readBy, "b")).toEqual(written);
  });

  it("move none of their stores elsewhere: the others would go on with theirs", async () => {
    await expect(
      cluster.broker("a").admin.startMigration({ to: "redis://127.0.0.1:1" }),
    ).rejects.toMatchObject({
      code: Code.FailedPrecondition,
      rawMessage: expect.stringContaining("only a standalone broker can move its store"),
    });
  });

  it("name what is missing when two are killed (P5)", async () => {
    await Promise.all(["b", "c"].map((nodeId) => cluster.broker(nodeId).kill()));
    const { missing } = await readBy("a");
    expect(missing.join()).toMatch(/b: .*c: |c: .*b: /);
    expect((await selectBy("a")).missing.join()).toMatch(/b: .*c: |c: .*b: /);
  });
});
