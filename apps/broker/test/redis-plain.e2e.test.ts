import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Durability } from "@mon/proto";
import { Cluster, Redis } from "ioredis";
import { describe, expect, it, vi } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import {
  deploymentKinds,
  type RedisDeployment,
  startDeployment,
} from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const timeout = 300_000;
const waiting = { timeout: 60_000, interval: 100 };
const root = fileURLToPath(new URL("../../..", import.meta.url));
const isFull = process.env.MON_TEST === "full";

function brokerOn(deployment: RedisDeployment, ...settings: string[]): Promise<BrokerProcess> {
  const args = [...redisSettings(deployment), ...settings].flatMap((setting) => ["--set", setting]);
  return BrokerProcess.start({ args });
}

function connect({ servers }: RedisDeployment, db = 0): Redis & Disposable {
  const redis = new Redis({ host: "127.0.0.1", port: servers[0]!.port, db });
  return Object.assign(redis, { [Symbol.dispose]: () => redis.disconnect() });
}

/** Runs a command line in the repository, in a shell whose `monctl`, `redis-cli` and example talk to this broker and its Redis. */
async function shell(
  line: string,
  broker: BrokerProcess,
  { servers }: RedisDeployment,
  db = 0,
): Promise<string> {
  const { port } = servers[0]!;
  const functions = `
    monctl() { ${[process.execPath, ...appCommand("monctl").args].map((word) => `"${word}"`).join(" ")} --broker 127.0.0.1:${broker.grpcPort} "$@"; }
    redis-cli() { command redis-cli -h 127.0.0.1 -p ${port} "$@"; }
    python3() { command python3 "$@" --url redis://127.0.0.1:${port}/${db}; }`;
  return (await promisify(execFile)("bash", ["-c", `${functions}\n${line}`], { cwd: root })).stdout;
}

async function get(broker: BrokerProcess, path: string): Promise<string> {
  return await (await fetch(`${broker.httpUrl}${path}`)).text();
}

async function push(
  broker: BrokerProcess,
  timestampMs: number,
  value: number,
  durability: Durability = Durability.UNSPECIFIED,
) {
  const reports = [reportOf("db-1", timestampMs, [{ name: "v", value }])];
  return (await broker.monitor.push({ reports, durability })).outcome;
}

async function valuesOf(broker: BrokerProcess): Promise<number[]> {
  const { series, summary } = await queryRange(broker.query, {
    name: "v",
    startMs: 1n,
    endMs: BigInt(Date.now()),
  });
  expect(summary.partial).toBe(false);
  return series.flatMap(({ points }) => points.map(([, value]) => value));
}

describe.concurrent("a broker on the plain layout", { timeout }, () => {
  it("runs the session of the manual, and queries, alerts, queues, cleans and backs up", async () => {
    await using temp = await TempDirectory.create();
    const rules = join(temp.path, "rules.yaml");
    await writeFile(rules, "groups: [{ name: g, interval: 1s, rules: [{ alert: High, expr: v > 1 }] }]\n");
    await using deployment = await startDeployment("standalone");
    await using broker = await brokerOn(
      deployment,
      "store.redis.layout=plain",
      `alerts.ruleFiles=["${rules}"]`,
    );
    await vi.waitFor(async () => expect((await fetch(`${broker.httpUrl}/readyz`)).status).toBe(200), waiting);
    using redis = connect(deployment);
    const nowMs = Date.now();

    const page = await readFile(join(root, "docs/redis.md"), "utf8");
    const session = /```console\n(.*?)```/s.exec(page)![1]!.replaceAll(/\d{13}/g, String(nowMs));
    let transcript = "";
    for (const [line, command] of session.matchAll(/^\$ (.*)\n/gm))
      transcript += line + (await shell(command!, broker, deployment));
    expect(transcript).toBe(session);

    expect(await push(broker, nowMs - 1, 1)).toMatchObject({ durability: Durability.PROCESS, copies: 1 });
    expect(await push(broker, nowMs, 2, Durability.QUEUED)).toMatchObject({ durability: Durability.QUEUED });
    await vi.waitFor(async () => expect(await valuesOf(broker)).toEqual([1, 2]), waiting);
    await vi.waitFor(async () => expect(await redis.exists("monitor:queue:metrics")).toBe(0), waiting);
    expect(JSON.parse(await get(broker, "/api/v1/query?query=sum_over_time(v[1h])"))).toMatchObject({
      data: { result: [{ metric: { instance: "db-1" }, value: [expect.any(Number), "3"] }] },
    });
    await vi.waitFor(async () => expect(await get(broker, "/api/v1/alerts")).toContain('"High"'), waiting);
    const server = deployment.addresses[0]!;
    expect(
      metricValue(await get(broker, "/metrics"), "mon_redis_connections", { server, purpose: "write" }),
    ).toBe(1);
    expect((await broker.admin.status({})).store?.servers).toMatchObject([
      { name: server, problem: "", persistence: "append-only file, synced everysec" },
    ]);

    const backup: { chunk: Uint8Array }[] = [];
    for await (const { chunk } of broker.admin.backup({})) backup.push({ chunk });
    await redis.del(`monitor:metrics:{db-1}:${nowMs - 1}`);
    let cleaned: unknown;
    for await (const progress of broker.admin.cleanStore({})) cleaned = progress;
    expect(cleaned).toMatchObject({ isDone: true, blocksRemoved: 1n });
    expect(await valuesOf(broker)).toEqual([2]);
    await broker.admin.restore(
      (async function* () {
        yield* backup;
      })(),
    );
    expect(await valuesOf(broker)).toEqual([1, 2]);
    expect(await broker.stop()).toMatchObject({ code: 0 });

    await expect(brokerOn(deployment)).rejects.toThrow(/exit code 73: .*set store.redis.layout to plain/s);
  });

  it.each(isFull ? ["", "--no-hash-tags"] : [""])(
    "is reached from the packed layout by monctl migrate %s, and left again",
    async (flag) => {
      await using deployment = await startDeployment("standalone");
      await using broker = await brokerOn(deployment);
      const url = `redis://${deployment.addresses[0]}`;
      const startMs = Date.now() - 3 * 3_600_000;
      await vi.waitFor(
        async () => expect(await push(broker, startMs, 1)).toMatchObject({ reportsStored: 1 }),
        waiting,
      );
      await expect(broker.admin.startMigration({ to: `${url}?layout=plain` })).rejects.toThrow(
        "give the plain layout another prefix or database",
      );

      expect(
        await shell(`monctl migrate --to ${url}/1 --layout plain ${flag} 2>&1`, broker, deployment),
      ).toContain(flag === "" ? "layout: plain" : "hashTags: false");
      using plain = connect(deployment, 1);
      expect(
        await plain.hget(`monitor:metrics:${flag === "" ? "{db-1}" : "db-1"}:${startMs}`, "data"),
      ).toContain('"value":1');
      await push(broker, Date.now(), 2);
      expect(await shell(`python3 examples/read_samples.py db-1 ${flag}`, broker, deployment, 1)).toMatch(
        / v 2\n$/,
      );
      expect(await valuesOf(broker)).toEqual([1, 2]);

      await broker.admin.startMigration({ to: `${url}?layout=packed` });
      await vi.waitFor(
        async () => expect((await broker.admin.status({})).store?.location).toBe(url),
        waiting,
      );
      await plain.flushdb();
      expect(await valuesOf(broker)).toEqual([1, 2]);
    },
  );
});

describe.runIf(isFull).each(deploymentKinds)("keys without hash tags, %s", (kind) => {
  it("come from monctl migrate, and serve a reader that knows only their names", { timeout }, async () => {
    await using temp = await TempDirectory.create();
    await using deployment = await startDeployment(kind);
    const settings = [...redisSettings(deployment), "store.redis.layout=plain"];
    await using broker = await brokerOn(deployment, "store.redis.layout=plain", "store.redis.prefix=old");
    const times = Array.from({ length: 20 }, (_, i) => Date.now() - 20_000 + 1_000 * i);
    await vi.waitFor(
      async () => expect(await push(broker, times[0]!, 0)).toMatchObject({ reportsStored: 1 }),
      waiting,
    );
    for (let i = 1; i < 10; i++) await push(broker, times[i]!, i);

    const file = join(temp.path, "new.yaml");
    const keys = settings.flatMap(
      (setting) => /^store\.redis\.(\w+)=(.*)/.exec(setting)?.slice(1, 3).join(": ") ?? [],
    );
    await writeFile(
      file,
      `store:\n  kind: redis\n  redis:\n    ${[...keys, "hashTags: false"].join("\n    ")}\n`,
    );
    await shell(`monctl migrate --to ${file}`, broker, deployment);
    for (let i = 10; i < 20; i++) await push(broker, times[i]!, i);
    expect(await valuesOf(broker)).toEqual([...times.keys()]);

    const address = { host: "127.0.0.1", port: deployment.servers[0]!.port };
    const reader = kind === "cluster" ? new Cluster([address]) : new Redis(address);
    using _ = { [Symbol.dispose]: () => reader.disconnect() };
    const names = await reader.zrangebyscore("monitor:index:metrics:db-1", "-inf", "+inf");
    expect(names).toEqual(times.map((timestampMs) => `monitor:metrics:db-1:${timestampMs}`));
    const reports = await Promise.all(names.map((name) => reader.hget(name, "data")));
    expect(reports.map((json) => JSON.parse(json!)[0].value)).toEqual([...times.keys()]);
    expect(await reader.hget("monitor:hosts:db-1", "last_seen")).toBe(String(times.at(-1)));
  });
});

describe.concurrent.each(isFull ? ["packed", "plain"] : ["packed"])(
  "a primary that is demoted by hand, %s layout",
  (layout) => {
    it("costs one log line and a back-off, and is used again once it is promoted", { timeout }, async () => {
      await using deployment = await startDeployment("standalone");
      await using other = await startDeployment("standalone");
      await using broker = await brokerOn(deployment, `store.redis.layout=${layout}`);
      await vi.waitFor(
        async () => expect((await fetch(`${broker.httpUrl}/readyz`)).status).toBe(200),
        waiting,
      );
      using redis = connect(deployment);
      const server = deployment.addresses[0]!;
      const counted = async (name: string): Promise<number | undefined> =>
        metricValue(await get(broker, "/metrics"), name, { server, purpose: "write" });
      // The other server refuses the replica, which therefore keeps its data.
      using primary = connect(other);
      await primary.config("SET", "requirepass", "secret");
      await vi.waitFor(async () => expect(await redis.exists("monitor:retention:{0}")).toBe(1), waiting);
      const logBefore = broker.stdout.length;
      await redis.replicaof("127.0.0.1", other.servers[0]!.port);
      await vi.waitFor(async () => {
        expect(await push(broker, Date.now(), 1)).toMatchObject({ reportsStored: 0 });
        expect(await counted("mon_redis_connections_broken_total")).toBeGreaterThan(5);
      }, waiting);
      // A connection that opens would start the back-off again.
      expect(await counted("mon_redis_connections_opened_total")).toBe(1);
      expect(await get(broker, "/readyz")).toContain(`it is a replica of ${other.addresses[0]}`);
      const lines = broker.stdout.slice(logBefore).split("\n");
      expect(lines.filter((line) => line.includes("a server of the store"))).toEqual([
        expect.stringContaining("it has become a replica"),
      ]);
      await redis.replicaof("NO", "ONE");
      await vi.waitFor(
        async () => expect(await push(broker, Date.now(), 2)).toMatchObject({ reportsStored: 1 }),
        waiting,
      );
    });
  },
);
