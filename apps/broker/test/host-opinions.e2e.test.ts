import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { createServer } from "node:net";
import { join } from "node:path";
import { createClient } from "@connectrpc/connect";
import { HostService, HostState } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { agentOf, LoopbackServer } from "./support/identity-server.ts";

const isFull = process.env.MON_TEST === "full";

it.runIf(isFull)(
  "hosts that only their owner cannot reach stay suspect until they are forced down",
  async () => {
    const ids = ["a", "b", "c"];
    await using lasting = await LoopbackServer.start("127.0.0.1", 0, agentOf("lasting"));
    await using dying = await LoopbackServer.start("127.0.0.1", 0, agentOf("dying"));
    const hostIds = Array.from({ length: 48 }, (_, i) => (i < 30 ? `lasting-${i}` : `dying-${i}`));
    const ruleOf = (hosts: string, { port }: LoopbackServer) => ({
      hosts,
      port,
      checkId: "address",
      kind: "tcp",
      intervalMs: 1_000,
      timeoutMs: 900,
    });
    const checks = JSON.stringify([ruleOf("lasting-*", lasting), ruleOf("dying-*", dying)]);
    // Without `hosts.ranges`, broker "a" may not connect to loopback addresses.
    await using cluster = await BrokerCluster.start(["a"], ["--set", `hosts.checks=${checks}`]);
    for (const nodeId of ["b", "c"]) await cluster.add(nodeId, ["--set", 'hosts.ranges=["127.0.0.0/8"]']);
    await cluster.settled(ids);
    const { hosts, monitor } = cluster.broker("b");
    const report = { timestampMs: BigInt(Date.now()), samples: [{ name: "node_load1", value: 1 }] };
    await monitor.push({ reports: hostIds.map((hostId) => ({ hostId, ...report })) });
    // Each host needs an address of its own. The rules replace its default check, so this port is never connected to.
    for (const [i, hostId] of hostIds.entries())
      await vi.waitFor(() => hosts.registerHost({ hostId, address: `127.0.0.1:${i + 1}` }), waiting);
    /** Resolves with the list when the hosts of "a" and the other dying hosts have these states, and the rest are healthy. */
    const statesAre = (ofA: HostState, ofDying: HostState) =>
      vi.waitFor(async () => {
        const found = await hosts.findHosts({ pageSize: 100 });
        expect(found.hosts).toHaveLength(hostIds.length);
        for (const { key, brokerId, state } of found.hosts)
          expect(state, key).toBe(
            brokerId === "a" ? ofA : key.startsWith("dying") ? ofDying : HostState.HEALTHY,
          );
        expect(/^\d+ of \d+ hosts of a failed at once/.test(found.alarm)).toBe(ofA === HostState.SUSPECT);
        return found.hosts;
      }, waiting);

    const all = await statesAre(HostState.SUSPECT, HostState.HEALTHY);
    const { brokers } = await hosts.forceDown({});
    expect(
      brokers.map(({ brokerId, alarm, hostsDown }) => [brokerId, alarm !== undefined, Number(hostsDown)]),
    ).toEqual([
      ["a", true, all.filter(({ brokerId }) => brokerId === "a").length],
      ["b", false, 0],
      ["c", false, 0],
    ]);
    await dying[Symbol.asyncDispose]();
    await statesAre(HostState.DOWN, HostState.DOWN);
    // All brokers know why.
    const { hosts: down } = await hosts.findHosts({ states: [HostState.DOWN], pageSize: 100 });
    expect(new Set(down.map(({ lastTransition }) => lastTransition?.reason))).toEqual(
      new Set(["a check fails"]),
    );
    // The response names a broker that does not respond.
    await cluster.broker("c").kill();
    // On a busy machine, "a" may miss its heartbeats for a moment, and is then named too.
    await vi.waitFor(async () => {
      const after = await hosts.forceDown({});
      expect(after.brokers.filter(({ problem }) => problem !== "")).toMatchObject([{ brokerId: "c" }]);
    }, waiting);
  },
);

// Checks are made every 30 s, and three must fail.
it.runIf(isFull)(
  "a broker that is cut off from hosts calls down those alone that another finds down",
  { timeout: 600_000 },
  async () => {
    await using temp = await TempDirectory.create();
    const server = createServer((socket) => socket.destroy());
    // The server accepts connections to all of 127.0.0.0/8.
    server.listen(0, "0.0.0.0");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    const live = Array.from({ length: 30 }, (_, i) => ({
      hostId: `live-${i}`,
      address: `127.0.1.${i + 1}:${port}`,
    }));
    const dead = Array.from({ length: 3 }, (_, i) => ({
      hostId: `dead-${i}`,
      address: `127.0.2.${i + 1}:1`,
    }));
    const file = join(temp.path, "hosts.json");
    await writeFile(file, JSON.stringify([...live, ...dead]));
    // Without `hosts.ranges`, broker "a" may not connect to loopback addresses.
    await using cluster = await BrokerCluster.start(["a"], ["--set", `hosts.file=${file}`]);
    for (const nodeId of ["b", "c"]) await cluster.add(nodeId, ["--set", 'hosts.ranges=["127.0.0.0/8"]']);
    await cluster.settled(["a", "b", "c"]);
    const hosts = createClient(HostService, cluster.broker("b").transport);
    const { SUSPECT, HEALTHY, DOWN } = HostState;
    await vi.waitFor(
      async () => {
        const found = (await hosts.findHosts({ pageSize: 100 })).hosts;
        expect(found).toHaveLength(live.length + dead.length);
        const states = found.map(({ key, brokerId, state }) => ({ key, brokerId, state }));
        expect(states).toEqual(
          states.map(({ key, brokerId }) => {
            const state = key.startsWith("dead") ? DOWN : brokerId === "a" ? SUSPECT : HEALTHY;
            return { key, brokerId, state };
          }),
        );
        const suspects = found.filter(({ state }) => state === SUSPECT);
        expect(suspects.length).toBeGreaterThan(5);
        for (const { lastTransition } of suspects)
          expect(lastTransition?.reason).toBe("a check fails; not confirmed");
      },
      { timeout: 500_000, interval: 1_000 },
    );
    server.close();
  },
);
