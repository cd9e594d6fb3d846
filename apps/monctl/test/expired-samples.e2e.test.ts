import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { runToEnd } from "./support/run.ts";

const isFull = process.env.MON_TEST === "full";
const day = 86_400_000;
const set = (...settings: string[]): string[] => settings.flatMap((setting) => ["--set", setting]);
const cluster = ["--bootstrap", "--peer-port", "0"];

async function monctl({ address }: BrokerProcess, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runToEnd([...args, "--broker", address]);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

it.runIf(isFull).each([
  ["a standalone broker", [], undefined],
  ["a cluster", cluster, undefined],
  ["a cluster with Redis", cluster, "packed"],
  ["a broker with the plain layout", [], "plain"],
])(
  "two backups of %s restore what expired between them, and not what was deleted",
  { timeout: 300_000 },
  async (_, mode, layout) => {
    await using stack = new AsyncDisposableStack();
    const { path } = stack.use(await TempDirectory.create());
    const redis = layout && stack.use(await startDeployment("standalone"));
    const store = redis ? [...redisSettings(redis), `store.redis.layout=${layout}`] : [];
    const argsFor = (retention: string): string[] => [
      ...mode,
      ...set(...store, `store.retentionMs=${retention}`, "store.retentionGraceMs=0"),
    ];
    let source = stack.use(await BrokerProcess.start({ args: argsFor("30d") }));
    const push = (ageMs: number, ...samples: string[]) =>
      monctl(source, "push", "--host", "web-1", "--time", `${Date.now() - ageMs}`, ...samples);
    const backUp = async (name: string): Promise<number> =>
      JSON.parse(
        await monctl(source, "backup", "create", join(path, `reports-${name}.backup`), "--force", "--json"),
      ).startMs;

    await vi.waitFor(() => push(10 * day, "expired=1", "deleted=1"), waiting);
    await backUp("1");
    await vi.waitFor(() => monctl(source, "delete", "deleted", "--yes"), waiting);
    await source.stop();
    // An embedded store is trimmed soon after a start.
    source = stack.use(await BrokerProcess.start({ args: argsFor("7d"), dataDir: source.dataDir }));
    await vi.waitFor(() => push(0, "recent=1"), waiting);
    await vi.waitFor(
      async () => {
        if (redis) await monctl(source, "store", "clean");
        expect(await backUp("2")).toBeGreaterThan(Date.now() - day);
      },
      { timeout: 60_000, interval: 1_000 },
    );

    const target = stack.use(await BrokerProcess.start({ args: set("store.retentionMs=365d") }));
    await monctl(target, "cluster", "restore", path, "--no-state");
    const names = await (await fetch(`${target.httpUrl}/api/v1/label/__name__/values`)).text();
    expect(names.match(/"(expired|deleted|recent)"/g)).toEqual(['"expired"', '"recent"']);
  },
);
