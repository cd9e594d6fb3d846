import { fragmentFromSamples, Kind, MemoryStore } from "@mon/store";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { startedOn, temporaryFile, writtenBy } from "./support/started-node.ts";

const key = "node-1.example.org";
const stale = { value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } };

beforeEach(() => void vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"] }));
afterEach(() => void vi.useRealTimers());

/** Starts a node whose agent reports every 10 s, and whose kubelet and pod are scraped every 30 s. */
async function setUp(file?: string) {
  const store = new MemoryStore();
  await store.open();
  const targets = new Map([
    ["kubelet", 1],
    ["pod", 1],
  ]);
  const write = (job: string, value: { value: number }) =>
    store.write([
      fragmentFromSamples("127.0.0.2", Date.now(), [
        { name: "up", labels: { job, node: key }, kind: Kind.gauge, ...value },
      ]),
    ]);
  let seconds = 0;
  const world = {
    store,
    targets,
    broker: await startedOn(file, [], store),
    isAgentRunning: true,
    stopAgent() {
      world.isAgentRunning = false;
      world.broker.watch.agentStopped(key, Date.now());
    },
    async end(...jobs: string[]) {
      for (const job of jobs) {
        targets.delete(job);
        await write(job, stale);
      }
    },
    /** Lets time pass, and returns the states that the node has had, in order. */
    async pass(lengthSeconds: number): Promise<string[]> {
      const states = new Set<string>();
      for (const end = seconds + lengthSeconds; seconds < end; seconds += 2) {
        const { watch } = world.broker;
        if (world.isAgentRunning && seconds % 10 === 0) {
          const sample = { name: "system_uptime_seconds", labels: {}, kind: Kind.gauge, value: 1 };
          watch.received([fragmentFromSamples(key, Date.now(), [sample])]);
          watch.heartbeat(key, Date.now());
        }
        if (seconds % 30 === 0) for (const [job, value] of targets) await write(job, { value });
        await vi.advanceTimersByTimeAsync(2_000);
        // Files are written in real time, which the fake clock would leave behind.
        await writtenBy(world.broker);
        states.add([...watch.hosts].find((host) => host.key === key)?.state ?? "gone");
      }
      return [...states];
    },
  };
  world.broker.watch.registered(key, "0.5.0");
  await world.pass(62);
  return world;
}

it("retires a node whose stale markers arrive two intervals after its agent has stopped", async () => {
  const world = await setUp();
  world.stopAgent();
  world.targets.clear();
  expect(await world.pass(66)).toEqual(["healthy", "suspect"]);
  await world.end("kubelet", "pod");
  expect(await world.pass(300)).not.toContain("down");
  expect(await world.pass(2)).toEqual(["gone"]);
});

it("retires a node whose targets have left first, but not while its agent runs", async () => {
  const world = await setUp();
  await world.end("kubelet", "pod");
  expect(await world.pass(600)).toEqual(["healthy"]);
  world.stopAgent();
  expect((await world.pass(60)).filter((state) => state !== "suspect")).toEqual(["healthy", "gone"]);
});

type World = Awaited<ReturnType<typeof setUp>>;

it.each<[string, (world: World) => unknown]>([
  ["its targets stay", (world) => world.stopAgent()],
  [
    "its targets fall silent without stale markers",
    (world) => {
      world.stopAgent();
      world.targets.clear();
    },
  ],
  [
    "one of its targets stays, and fails",
    (world) => {
      world.stopAgent();
      world.targets.set("kubelet", 0);
      return world.end("pod");
    },
  ],
  [
    "its agent has crashed",
    (world) => {
      world.isAgentRunning = false;
      return world.end("kubelet", "pod");
    },
  ],
  [
    "its agent has crashed after a graceful restart",
    async (world) => {
      world.stopAgent();
      world.isAgentRunning = true;
      await world.pass(20);
      world.isAgentRunning = false;
      await world.end("kubelet", "pod");
    },
  ],
  [
    "it is registered",
    async (world) => {
      await world.broker.watch.see({ source: "api", hostId: key, atMs: Date.now() });
      world.stopAgent();
      await world.end("kubelet", "pod");
    },
  ],
  [
    "the store cannot be read",
    async (world) => {
      vi.spyOn(world.store, "series").mockImplementation(() => {
        throw new Error("unavailable");
      });
      world.stopAgent();
      await world.end("kubelet", "pod");
    },
  ],
])("a node is down if %s", async (_, act) => {
  const world = await setUp();
  await act(world);
  await world.pass(110);
  expect(await world.pass(120)).toEqual(["down"]);
});

it("retires a node that is already down, also after a restart of the broker", async () => {
  const file = await temporaryFile();
  const world = await setUp(file);
  world.stopAgent();
  expect(await world.pass(200)).toContain("down");
  await world.broker.stop();
  world.broker = await startedOn(file, [], world.store);
  await world.end("kubelet", "pod");
  await world.pass(30);
  expect(await world.pass(2)).toEqual(["gone"]);
});
