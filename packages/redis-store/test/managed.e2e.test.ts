import { fragmentFromSamples, type MetricStore, selectSamples } from "@mon/store";
import { describe, expect, it, onTestFinished } from "vitest";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { PlainRedisStore, RedisStore } from "../src/index.ts";
import { admin, optionsOf } from "./support/servers.ts";

const stores = { packed: RedisStore, plain: PlainRedisStore };
const layouts = ["packed", "plain"] as const;
const atMs = Date.now() - 3 * 3_600_000;
/** Enough for each primary of a cluster to have some. */
const reports = Array.from({ length: 10 }, (_, i) =>
  fragmentFromSamples(`host-${i}`, atMs, [{ name: "load", value: i }]),
);

function storeOf(deployment: RedisDeployment, layout: keyof typeof stores, copies = 1) {
  const options = { prefix: layout, copies };
  const store = new stores[layout]({ servers: optionsOf(deployment), now: Date.now, options });
  onTestFinished(() => store.close());
  return store;
}

async function expectToWork(store: MetricStore): Promise<void> {
  await store.open();
  expect(await store.write(reports)).toMatchObject(reports.map(() => ({ status: "stored" })));
  await store.pack(Date.now());
  const values: number[] = [];
  for await (const { runs } of selectSamples(store, { range: { startMs: atMs, endMs: atMs } }))
    values.push(...runs[0]!.values);
  expect(values).toEqual([...reports.keys()]);
  expect(await store.stats()).not.toHaveProperty("unavailable");
}

describe.each(["rename-command", "an ACL"])("commands that are blocked by %s", (means) => {
  function startWithout(...commands: string[]): Promise<RedisDeployment> {
    const directives =
      means === "an ACL"
        ? { user: `default on nopass ~* +@all -${commands.join(" -")}` }
        : Object.fromEntries(commands.map((command) => [`rename-command ${command}`, '""']));
    return startDeployment("standalone", { directives });
  }

  it.each(layouts)("the %s layout works without CLIENT, CONFIG, MEMORY and WAIT", async (layout) => {
    await using deployment = await startWithout("CLIENT", "CONFIG", "MEMORY", "WAIT");
    const store = storeOf(deployment, layout);
    await expectToWork(store);
    expect(await store.queue!.offer(reports.slice(0, 1))).toMatchObject([{ durability: "queued" }]);
    expect((await store.queue!.stats()).bytes).toBeGreaterThan(0);
    expect(await store.clean()).toMatchObject({ keysRemoved: 0 });
    await expect(storeOf(deployment, layout, 2).open()).rejects.toThrow(/refuses WAIT .*\.copies to 1/);
  });

  it.each(layouts)("the %s layout names EVAL as required, and leaves no keys", async (layout) => {
    await using deployment = await startWithout("CLIENT", "CONFIG", "EVAL");
    await expect(storeOf(deployment, layout).open()).rejects.toMatchObject({
      code: "STORE_UNUSABLE",
      message: expect.stringMatching(/refuses EVAL \((ERR|NOPERM) .*\): both layouts require Lua scripts/),
    });
    expect(await admin(deployment.servers[0]!, "DBSIZE")).toBe(0);
  });

  it.each(["SCRIPT", "EVALSHA"])("only the packed layout requires %s", async (command) => {
    await using deployment = await startWithout(command);
    await expect(storeOf(deployment, "packed").open()).rejects.toThrow(
      new RegExp(`refuses .*${command}.* set store.redis.layout to plain`),
    );
    await expectToWork(storeOf(deployment, "plain"));
  });
});

it.each(layouts)(
  "an open store of the %s layout is unavailable while EVAL or HSET is blocked",
  async (layout) => {
    await using deployment = await startDeployment("standalone");
    const store = storeOf(deployment, layout);
    await store.open();
    const unavailable = async () => (await store.stats()).unavailable;
    await admin(deployment.servers[0]!, "ACL", "SETUSER", "default", "-eval");
    await expect.poll(unavailable, waiting).toContain("refuses EVAL");
    await admin(deployment.servers[0]!, "ACL", "SETUSER", "default", "+eval", "-hset");
    await expect.poll(unavailable, waiting).toMatch(/refuses writes .* to run HSET/);
    await admin(deployment.servers[0]!, "ACL", "SETUSER", "default", "+hset");
    await expect.poll(unavailable, waiting).toBeUndefined();
  },
);

it("the packed layout names the commands that a replica lacks, and is unavailable while its primary does", async () => {
  await using deployment = await startDeployment("sentinel", { directives: { appendonly: "yes" } });
  const [primary, replica] = [deployment.servers[0]!, deployment.servers[1]!];
  await admin(replica, "ACL", "SETUSER", "default", "-rpushx", "-getrange");
  const store = storeOf(deployment, "packed");
  await store.open();
  const warnings = async () => String((await store.stats()).redundancyWarnings);
  await expect
    .poll(warnings, waiting)
    .toMatch(new RegExp(`:${replica.port} refuses .* to run GETRANGE, RPUSHX`));
  await admin(primary, "ACL", "SETUSER", "default", "-rpushx");
  await expect.poll(async () => (await store.stats()).unavailable, waiting).toMatch(/to run RPUSHX/);
});

it("both layouts work on a cluster whose nodes announce no endpoints", async () => {
  const directives = { "cluster-preferred-endpoint-type": "unknown-endpoint" };
  await using deployment = await startDeployment("cluster", { directives, downAfterMs: 5_000 });
  for (const layout of layouts) await expectToWork(storeOf(deployment, layout));
});
