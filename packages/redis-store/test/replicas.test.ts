import { fragmentFromSamples } from "@mon/store";
import { allTime } from "@mon/store/internal";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { until } from "../../../tools/harness/until.ts";
import { PlainRedisStore, RedisStore } from "../src/index.ts";
import { admin, batch, open, optionsOf, send, serverAt, textOf } from "./support/servers.ts";

let deployment: RedisDeployment;

beforeAll(async () => {
  // Sentinels take their time to say that a server is down, as in production.
  deployment = await startDeployment("sentinel", { downAfterMs: 600_000 });
});

afterAll(async () => {
  await deployment?.stop();
});

test("a primary that is named by its URL has its replicas read", async () => {
  const [primary, ...replicas] = deployment.servers.map(({ port }) => `127.0.0.1:${port}`);
  const servers = await open({ ...deployment, kind: "standalone", addresses: [primary!] });
  await send(servers, "a", ["SET url:{a} 1"], { copies: 3 });
  const names = new Set<string>();
  await until("reads from both replicas", async () => {
    const [answer] = await servers.read([batch("a", "GET url:{a}")], { from: "replica" });
    if (answer!.error !== undefined) throw answer!.error;
    expect(textOf(answer!.replies[0]!)).toBe("1");
    return answer!.replica !== undefined && names.add(answer!.replica).size === 2;
  });
  expect(names).toEqual(new Set(replicas));
});

test("a replica that hangs holds up one read, and not those after it", async () => {
  // The timeouts are so long that the test fails if the client waits for a connection to that server.
  const times = {
    commandTimeoutMs: 500,
    waitTimeoutMs: 100,
    connectTimeoutMs: 600_000,
    reconnectDelayMsMin: 1,
    reconnectDelayMsMax: 1,
  };
  const servers = await open(deployment, times);
  const read = async () => {
    const [answer] = await servers.read([batch("a", "GET x:{a}")], { from: "replica" });
    if (answer!.error !== undefined) throw answer!.error;
    return answer!;
  };
  const name = (await read()).replica!;
  const replica = serverAt(deployment, { host: "", port: Number(name.split(":")[1]) });
  replica.signal("SIGSTOP");
  try {
    const link = () => servers.use().find((use) => use.name === name);
    await until("a replica that is given up", async () => {
      await read();
      return link()?.connections === 0;
    });
    for (let i = 0; i < 100; i++) expect((await read()).replica).not.toBe(name);
  } finally {
    replica.signal("SIGCONT");
  }
});

test.each([
  ["packed", RedisStore],
  ["plain", PlainRedisStore],
])(
  "the %s layout does not wait for a replica that has been silent for longer than the allowed lag",
  async (layout, Store) => {
    // The test fails if a read waits for this timeout.
    await using store = new Store({
      servers: { ...optionsOf(deployment), commandTimeoutMs: 600_000 },
      now: Date.now,
      options: { prefix: layout, copies: 3, ...(layout === "packed" && { chunkCacheBytesMax: 0 }) },
    });
    await store.open();
    await store.write([fragmentFromSamples("a", Date.now(), [{ name: "v", value: 1 }])]);
    await store.pack(allTime.endMs);
    const ageMsMax = 3_000;
    const segmentReads = async (): Promise<string | undefined> =>
      /cmdstat_getrange:calls=\d+/.exec(
        textOf(await admin(deployment.servers[0]!, "INFO", "commandstats")),
      )?.[0];
    const readFromReplicas = async (): Promise<void> => {
      for (let i = 0; i < 4; i++) {
        await until("a read from a replica", async () => {
          const before = await segmentReads();
          const slices = await collect(store.read({ hostId: "a", ...allTime, ageMsMax }));
          expect(slices.flatMap(({ columns }) => columns)).toHaveLength(1);
          return layout === "packed"
            ? (await segmentReads()) === before
            : slices.some(({ ageMs = 0 }) => ageMs > 0);
        });
      }
    };
    await readFromReplicas();
    const frozen = deployment.servers[1]!;
    frozen.signal("SIGSTOP");
    onTestFinished(() => void frozen.signal("SIGCONT"));
    // The store receives the replies that were already sent before the clock advances.
    await admin(deployment.servers[0]!, "PING");
    const now = performance.now.bind(performance);
    const clock = vi.spyOn(performance, "now").mockImplementation(() => now() + ageMsMax + 1);
    onTestFinished(() => clock.mockRestore());
    await readFromReplicas();
    frozen.signal("SIGCONT");
  },
);

test("a replica's age is that of its data, though it hears from its primary all the time", async () => {
  const servers = await open(deployment);
  const read = async (prefer?: string) => {
    const [answer] = await servers.read([batch("a", "GET lag:{a}")], { from: "replica", prefer });
    if (answer!.error !== undefined) throw answer!.error;
    return { ...answer!, value: textOf(answer!.replies[0]!) };
  };
  await send(servers, "a", ["SET lag:{a} old"], { copies: 3 });
  const { replica: name } = await read();
  const [lagging, current] = deployment.servers.slice(1).sort((a) => (name?.endsWith(`:${a.port}`) ? -1 : 1));
  // The replica still serves reads and receives the replication stream, but does not apply it.
  await admin(lagging!, "CLIENT", "PAUSE", "600000", "WRITE");
  try {
    await send(servers, "a", ["SET lag:{a} new"], { copies: 2 });
    const writtenAtMs = performance.now();
    await until("an age of more than two seconds", async () => {
      await send(servers, "a", ["SET other:{a} 1"]);
      return (await read(name)).ageMs > 2_000;
    });
    const askedAtMs = performance.now();
    const answer = await read(name);
    expect(answer).toMatchObject({ replica: name, value: "old" });
    expect(answer.ageMs).toBeGreaterThanOrEqual(Math.floor(askedAtMs - writtenAtMs));
    const other = await read(`127.0.0.1:${current!.port}`);
    expect(other.value).toBe("new");
    expect(other.ageMs).toBeLessThan(answer.ageMs);
  } finally {
    await admin(lagging!, "CLIENT", "UNPAUSE");
  }
  await until("the replica to catch up", async () => {
    const { value, ageMs } = await read(name);
    return value === "new" && ageMs < 2_000;
  });
});
