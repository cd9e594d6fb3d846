import { encodeHostsCommand, HostMonitor, HostsFsm, resolveCheck } from "@mon/hostmgr/hosts";
import { expect, it } from "vitest";
import { LoopClock } from "../../../tools/harness/loop-clock.ts";
import { createNodeProbes } from "../src/index.ts";
import { watchLoopLag } from "../src/loop-lag.ts";
import { rawServer, type TestServer } from "./support/servers.ts";

it("hosts on real sockets are found healthy, down when they are gone, and healthy when they are back", async () => {
  const ports = new Map<string, number>();
  const servers = new Map<string, TestServer>();
  for (let i = 0; i < 30; i++) {
    const server = await rawServer(() => {});
    ports.set(`host-${i}`, server.port);
    servers.set(`host-${i}`, server);
  }
  const clock = new LoopClock(10);
  const fsm: HostsFsm = new HostsFsm((keys) => monitor.agreedOn(keys));
  using lag = watchLoopLag();
  const monitor = new HostMonitor({
    clock,
    probes: createNodeProbes({ ranges: ["127.0.0.0/8"] }),
    self: "a",
    ownerOf: () => "a",
    checksOf: ({ key }) => [
      resolveCheck({
        checkId: "tcp",
        kind: "tcp",
        host: "127.0.0.1",
        port: ports.get(key)!,
        intervalMs: 2_000,
        timeoutMs: 1_900,
      }),
    ],
    agreed: fsm,
    propose: async (command) => {
      fsm.apply([{ index: 1, term: 1, type: "command", data: encodeHostsCommand(command) }] as never);
    },
    loopLagMs: () => lag.read(),
  });
  const transitions = monitor.watch();
  /** Waits until so many hosts have gone to a state. */
  const become = async (state: string, count: number): Promise<string[]> => {
    const keys: string[] = [];
    while (keys.length < count) {
      const { value } = await transitions.next();
      if (value?.is === "transition" && value.transition.to === state) keys.push(value.transition.key);
    }
    return keys.sort();
  };
  monitor.start();
  for (const hostId of ports.keys()) monitor.see({ source: "file", hostId, atMs: clock.now() });
  await become("healthy", 30);
  const gone = ["host-1", "host-2", "host-3"];
  for (const key of gone) await servers.get(key)![Symbol.asyncDispose]();
  expect(await become("down", 3)).toEqual(gone);
  expect(monitor.host("host-1")?.transitions.at(-1)?.evidence).toContain("ECONNREFUSED");
  expect(monitor.host("host-1")?.checks.get("tcp")?.last?.isAnswered).toBe(true);
  for (const key of gone) servers.set(key, await rawServer(() => {}, ports.get(key)));
  expect(await become("healthy", 3)).toEqual(gone);
  await monitor.stop();
  for (const server of servers.values()) await server[Symbol.asyncDispose]();
  expect(monitor.stats().checks.running).toBe(0);
});
