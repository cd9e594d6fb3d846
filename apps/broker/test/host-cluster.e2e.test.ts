import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type Client, createClient } from "@connectrpc/connect";
import { HostService, HostState, type WatchedHost } from "@mon/proto";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const ids = ["a", "b", "c"];
const timeout = 300_000;
const isFull = process.env.MON_TEST === "full";

describe.runIf(isFull)("brokers of a cluster", () => {
  let temp: TempDirectory;
  let cluster: BrokerCluster;
  /** Hosts whose agents are alive. All of them are connected to the first broker. */
  const alive = new Set<string>();
  let beating: NodeJS.Timeout;
  /** Hosts that send reports but no heartbeats, each time to a different broker. */
  const reporting = new Set(["push-0", "push-1", "push-2", "push-3", "job"]);
  let pushing: NodeJS.Timeout;
  const agent = createServer((_, response) => {
    const protocol = { min: 1, max: 1 };
    response.end(
      JSON.stringify({ agent: "mon-agent", version: "0.1.0", clusterId: "", protocol, hostId: "asked" }),
    );
  });

  function hostsOf(nodeId: string): Client<typeof HostService> {
    return createClient(HostService, cluster.broker(nodeId).transport);
  }

  /** Resolves when all these brokers report the expected facts about a host, and agree on its owner. */
  async function agreed(
    hostId: string,
    expected: Partial<WatchedHost>,
    asked: readonly string[] = ids,
  ): Promise<WatchedHost> {
    return await vi.waitFor(async () => {
      const answers = await Promise.all(asked.map((nodeId) => hostsOf(nodeId).findHosts({ text: hostId })));
      const found = answers.map(({ hosts }) => hosts.find(({ key }) => key === hostId));
      for (const host of found) expect(host).toMatchObject({ ...expected, brokerId: found[0]?.brokerId });
      return found[0]!;
    }, waiting);
  }

  /** Records the state changes of hosts that the first broker reports. */
  function watchChanges(): { end(): Promise<string[]> } {
    const changes: string[] = [];
    const ends = new AbortController();
    const watching = (async () => {
      const stream = hostsOf("a").watchHosts({}, { signal: ends.signal });
      for await (const { key, transition } of stream)
        if (transition !== undefined && /^(web|push)-/.test(key))
          changes.push(`${key}: ${transition.reason}`);
    })().catch(() => {});
    return {
      async end() {
        ends.abort();
        await watching;
        return changes;
      },
    };
  }

  beforeAll(async () => {
    temp = await TempDirectory.create();
    agent.listen(0, "127.0.0.1");
    await once(agent, "listening");
    const file = join(temp.path, "hosts.json");
    const address = `127.0.0.1:${(agent.address() as AddressInfo).port}`;
    await writeFile(file, JSON.stringify([{ hostId: "listed", labels: { zone: "1" } }, { address }]));
    cluster = await BrokerCluster.start(ids, [
      ...["--set", "agents.heartbeatIntervalMs=3000", "--set", `hosts.file=${file}`],
      ...["--set", 'hosts.ranges=["127.0.0.0/8"]'],
    ]);
    await cluster.settled(ids);
    const { monitor } = cluster.broker("a");
    const hosts = Array.from({ length: 9 }, (_, i) => `web-${i}`);
    for (const hostId of hosts) {
      await monitor.register({ hostId, agentName: "test", agentVersion: "1.0.0" });
      alive.add(hostId);
    }
    // A failed heartbeat is ignored, because another one follows.
    beating = setInterval(() => {
      for (const hostId of alive) monitor.heartbeat({ hostId }).catch(() => {});
    }, 500);
    let turn = 0;
    pushing = setInterval(() => {
      turn++;
      for (const [i, hostId] of [...reporting].entries()) {
        const labels = [{ name: "region", value: "eu" }];
        const samples = [{ name: hostId === "job" ? "m" : "node_load1", value: 1, labels }];
        const report = { hostId, timestampMs: BigInt(Date.now()), samples };
        const { monitor } = cluster.broker(ids[(turn + i) % ids.length]!);
        monitor.push({ reports: [report] }).catch(() => {});
      }
    }, 2_000);
  });
  afterAll(async () => {
    clearInterval(beating);
    clearInterval(pushing);
    agent.close();
    await cluster[Symbol.asyncDispose]();
    await temp[Symbol.asyncDispose]();
  });

  it("share out the hosts that one of them hears of, and all know how they are", { timeout }, async () => {
    const owners = new Set<string>();
    for (const hostId of alive) owners.add((await agreed(hostId, { state: HostState.HEALTHY })).brokerId);
    expect(owners.size).toBeGreaterThan(1);
    const reports = [
      { hostId: "silent", timestampMs: BigInt(Date.now()), samples: [{ name: "m", value: 1 }] },
    ];
    await cluster.broker("b").monitor.push({ reports });
    await agreed("silent", { state: HostState.REGISTERED });
    // The other brokers lag a host's owner by some seconds.
    await vi.waitFor(async () => {
      const listed = await Promise.all(
        ids.map(async (nodeId) => {
          const response = await fetch(`${cluster.broker(nodeId).httpUrl}/api/v1/hosts?prefix=web-`);
          const { hosts } = (await response.json()) as { hosts: { lastHeartbeatMs: number }[] };
          // Ignore the exact time, because a heartbeat may arrive between two responses.
          return hosts.map((host) => ({ ...host, lastHeartbeatMs: host.lastHeartbeatMs > 0 }));
        }),
      );
      expect(listed[0]).toHaveLength(alive.size);
      expect(listed[0]).toContainEqual(expect.objectContaining({ state: "healthy", lastHeartbeatMs: true }));
      expect(listed).toEqual(ids.map(() => listed[0]));
    }, waiting);
    for (const nodeId of ids) {
      const text = await (await fetch(`${cluster.broker(nodeId).httpUrl}/metrics`)).text();
      expect(metricValue(text, "mon_hosts", { state: "healthy" })).toBeGreaterThanOrEqual(alive.size);
    }
  });

  it("know the hosts of a list, and who answers there", { timeout }, async () => {
    await agreed("listed", { state: HostState.REGISTERED, labels: { zone: "1" } });
    await agreed("asked", { agentVersion: "0.1.0" });
    const { hosts } = await hostsOf("b").findHosts({ text: "[" });
    expect(hosts.map(({ key }) => key)).toEqual([]);
  });

  it("accept a change of a host on any broker, and keep its other fields", { timeout }, async () => {
    for (const [i, nodeId] of ids.entries()) {
      const reason = `asked ${nodeId}`;
      await hostsOf(nodeId).updateHost({ key: "web-0", maintenance: { reason } });
      // If the owner responds late, a broker returns its own copy, which has no heartbeat.
      await vi.waitFor(async () => {
        const { host } = await hostsOf(ids[(i + 1) % 3]!).getHost({ key: "web-0" });
        expect(host).toMatchObject({ maintenance: { reason }, agentVersion: "1.0.0" });
        expect(host?.lastHeartbeatMs).toBeGreaterThan(0n);
      }, waiting);
    }
    await agreed("web-0", { maintenance: expect.objectContaining({ reason: "asked c" }) });
  });

  it("know when a host has stopped reporting, to whichever of them it did", { timeout }, async () => {
    /** Returns a host as its owner knows it. The other brokers lag by some seconds. */
    const stateOf = async (hostId: string) => (await hostsOf("a").getHost({ key: hostId })).host;
    const states = async () => (await Promise.all([...reporting].map(stateOf))).map((host) => host?.state);
    const healthy = (): unknown[] => [...reporting].map(() => HostState.HEALTHY);
    await vi.waitFor(async () => expect(await states()).toEqual(healthy()), waiting);
    await agreed("push-1", { labels: { region: "eu" } });
    reporting.delete("push-0");
    reporting.delete("job");
    await vi.waitFor(async () => {
      const host = await stateOf("push-0");
      expect([host?.state, host?.lastTransition?.reason]).toEqual([HostState.DOWN, "its reports stopped"]);
    }, waiting);
    expect(await states()).toEqual(healthy());
    // A silent sender that is not a machine counts as ended, not as down.
    await vi.waitFor(() => expect(stateOf("job")).rejects.toThrow("is not watched"), waiting);
    // Later tests must not see this change arrive.
    await agreed("push-0", { state: HostState.DOWN });
  });

  it("all say that two machines call themselves localhost, although each reports to another broker", {
    timeout,
  }, async () => {
    await vi.waitFor(
      async () => {
        for (const machine of ["a", "b"]) {
          const samples = [{ name: "up", value: 1, labels: [{ name: "machine", value: machine }] }];
          await cluster
            .broker(machine)
            .monitor.push({ reports: [{ hostId: "localhost", timestampMs: BigInt(Date.now()), samples }] });
        }
        for (const nodeId of ids) {
          const { findings } = await cluster.broker(nodeId).admin.status({});
          expect(findings.map(({ summary }) => summary)).toContain(
            "several machines report as the host localhost",
          );
        }
      },
      { ...waiting, interval: 1_000 },
    );
    await vi.waitFor(() => hostsOf("a").unregisterHost({ key: "localhost" }), waiting);
  });

  // A host may be silent for nine seconds, and a broker for ten.
  it("all say why an agent is down that has died", { timeout }, async () => {
    alive.delete("web-1");
    const { lastTransition } = await agreed("web-1", { state: HostState.DOWN });
    expect(lastTransition?.reason).toBe("its heartbeat is overdue");
  });

  it("watch the hosts of one that was killed, whose states stay what they are, and hand them back", {
    timeout,
  }, async () => {
    const owned = await Promise.all([...alive].map((hostId) => agreed(hostId, { state: HostState.HEALTHY })));
    const { key, brokerId } = owned.find((host) => host.brokerId !== "a")!;
    const changes = watchChanges();
    await cluster.broker(brokerId).kill();
    const rest = ids.filter((nodeId) => nodeId !== brokerId);
    const taken = await vi.waitFor(async () => {
      const hosts = await Promise.all(
        rest.map(async (nodeId) => (await hostsOf(nodeId).getHost({ key })).host!),
      );
      for (const host of hosts) expect(rest).toContain(host.brokerId);
      return hosts[0]!;
    }, waiting);
    // Let the new owner watch the host for longer than a host may be silent.
    await vi.waitFor(async () => {
      const { host } = await hostsOf("a").getHost({ key });
      expect(host!.lastHeartbeatMs - taken.lastHeartbeatMs).toBeGreaterThan(6_000n);
    }, waiting);
    await agreed(key, { state: HostState.HEALTHY }, rest);
    // Only the owner knows when the host last reported, and it passes that on to the next owner.
    const timestampMs = BigInt(Date.now());
    const reports = [{ hostId: key, timestampMs, samples: [{ name: "m", value: 1 }] }];
    await cluster.broker(rest[1]!).monitor.push({ reports });
    await vi.waitFor(async () => {
      const { host } = await hostsOf("a").getHost({ key });
      expect(host!.lastReportMs).toBeGreaterThanOrEqual(timestampMs);
    }, waiting);
    await cluster.restart(brokerId);
    await vi.waitFor(async () => {
      const { host } = await hostsOf("a").getHost({ key });
      expect(host?.brokerId).toBe(brokerId);
      expect(host!.lastReportMs).toBeGreaterThanOrEqual(timestampMs);
    }, waiting);
    expect(await changes.end()).toEqual([]);
  });

  it("watch the hosts of one that leaves, whose states stay what they are", { timeout }, async () => {
    const owned = await Promise.all([...alive].map((hostId) => agreed(hostId, { state: HostState.HEALTHY })));
    const { key, brokerId } = owned.find((host) => host.brokerId !== "a")!;
    const changes = watchChanges();
    await cluster.broker("a").admin.leave({ nodeId: brokerId });
    await vi.waitFor(async () => {
      const { host } = await hostsOf("a").getHost({ key });
      expect(ids.filter((nodeId) => nodeId !== brokerId)).toContain(host!.brokerId);
      // Only the host's owner knows this.
      expect(host!.lastHeartbeatMs).toBeGreaterThan(0n);
    }, waiting);
    await agreed(key, { state: HostState.HEALTHY });
    expect(await changes.end()).toEqual([]);
  });
});
