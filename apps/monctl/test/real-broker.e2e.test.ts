import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { noInstance } from "@mon/store/internal";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TestAuthority } from "../../../tools/harness/certificate.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { monctl } from "./support/monctl.ts";
import { runToEnd } from "./support/run.ts";

/** Allows for starting several Node processes on a busy machine. */
const timeout = 300_000;

const authority = new TestAuthority();
let source: BrokerProcess;
/** A broker that uses TLS. */
let target: BrokerProcess;
let ca: string;
let file: string;

beforeAll(async () => {
  // Rules store series of their own, which a backup would count.
  const noRules = ["--set", "alerts.starterRules=false"];
  [source, target] = await Promise.all([
    BrokerProcess.start({ args: noRules }),
    BrokerProcess.start({ authority }),
  ]);
  ca = join(target.directory, "ca.pem");
  file = join(source.directory, "mon.backup");
  await writeFile(ca, authority.certificate);
  const nowMs = Date.now();
  const lines = Array.from({ length: 200 }, (_, i) =>
    JSON.stringify({
      hostId: `web-${i % 4}`,
      timestampMs: String(nowMs - i * 60_000),
      samples: [{ name: "queue_length", value: i }],
    }),
  );
  const pushed = await monctl(["push", "--file", "-", "--broker", source.address], {
    stdin: lines.join("\n"),
  });
  expect(pushed.code).toBe(0);
}, timeout);
afterAll(async () => {
  await Promise.all([source[Symbol.asyncDispose](), target[Symbol.asyncDispose]()]);
});

async function valuesOf(...broker: string[]): Promise<unknown> {
  const range = ["--start", "-5h", "--end", "now"];
  const { stdout } = await monctl(["query", "queue_length", ...range, "-o", "csv", ...broker]);
  return stdout.split("\r\n").sort();
}

describe("with real brokers", { timeout }, () => {
  it("a backup of one is verified, and restored into another over TLS, twice", async () => {
    const created = await monctl(["backup", "create", file, "--broker", source.address, "--json"]);
    expect(created).toMatchObject({ code: 0, stderr: "" });
    expect(JSON.parse(created.stdout)).toMatchObject({ fragments: 200, hosts: 4, partitionsDamaged: 0 });
    const verified = await monctl(["backup", "verify", file, "--json"]);
    expect([verified.code, JSON.parse(verified.stdout)]).toEqual([0, JSON.parse(created.stdout)]);
    const into = ["--broker", `https://${target.address}`, "--ca", ca];
    for (const flags of [["--dry-run"], [], []]) {
      const { code, stdout } = await monctl(["backup", "restore", file, ...flags, "--json", ...into]);
      expect([code, JSON.parse(stdout)]).toEqual([
        0,
        expect.objectContaining({ fragments: 200, fragmentsPastRetention: 0, durability: "fsync" }),
      ]);
    }
    expect(await valuesOf(...into)).toEqual(await valuesOf("--broker", source.address));
  });

  it("takes an address without a scheme for https:// when there is an authority", async () => {
    const { code, stdout } = await monctl(["status"], {
      env: { MON_BROKER: target.address, MON_CA: ca },
    });
    expect(code).toBe(0);
    expect(stdout).toMatch(/ is serving/);
  });

  it("exits 5 where the certificate is of an authority that it is not told of, and says what to do", async () => {
    const { code, stderr } = await monctl(["status", "--broker", `https://${target.address}`]);
    expect([code, stderr]).toEqual([5, expect.stringMatching(/certificate.*\n.*--ca/)]);
    const stranger = join(target.directory, "stranger.pem");
    await writeFile(stranger, new TestAuthority("another authority").certificate);
    expect((await monctl(["status", "--broker", target.address, "--ca", stranger])).code).toBe(5);
  });

  it("exits 5 where it speaks plain text to a port with TLS, or TLS to one without", async () => {
    expect((await monctl(["status", "--broker", `http://${target.address}`])).code).toBe(5);
    expect((await monctl(["status", "--broker", source.address, "--ca", ca])).code).toBe(5);
  });

  it("exits 2 for an authority that cannot be read, or one beside an http:// address", async () => {
    const missing = await monctl([
      "status",
      "--broker",
      target.address,
      "--ca",
      join(source.directory, "none"),
    ]);
    expect([missing.code, missing.stderr]).toEqual([
      2,
      expect.stringContaining("cannot read the file of --ca"),
    ]);
    const plain = await monctl(["status", "--broker", `http://${target.address}`, "--ca", ca]);
    expect([plain.code, plain.stderr]).toEqual([2, expect.stringContaining("https://")]);
  });

  it("a store in Redis is cleaned, with what that did or would do; no other needs it", async () => {
    await using deployment = await startDeployment("standalone");
    const settings = redisSettings(deployment).flatMap((setting) => ["--set", setting]);
    await using broker = await BrokerProcess.start({ args: settings });
    const report = JSON.stringify({
      hostId: "web-1",
      timestampMs: String(Date.now()),
      samples: [{ name: "v", value: 1 }],
    });
    const at = ["--broker", broker.address];
    await monctl(["push", "--file", "-", ...at], { stdin: report });
    for (const flags of [["--dry-run"], ["--purge-memory"]]) {
      const { code, stdout } = await monctl(["store", "clean", ...flags, "--json", ...at]);
      const result = JSON.parse(stdout);
      const wanted = { dryRun: flags[0] === "--dry-run", keysRemoved: 0, hostsFound: 0 };
      expect([code, result]).toEqual([0, expect.objectContaining(wanted)]);
      // Only the keys of segments are examined, and nothing has been flushed.
      expect(result.keys).toBe(0);
    }
    const status = await monctl(["status", "--json", ...at]);
    expect(JSON.parse(status.stdout).store).toMatchObject({
      kind: "redis",
      warnings: [],
      servers: [
        {
          name: deployment.addresses[0],
          problem: "",
          breaker: "closed",
          persistence: "append-only file, synced everysec",
        },
      ],
    });
    expect((await monctl(["status", ...at])).stdout).toContain(
      "synced everysec, eviction noeviction, 0 replicas",
    );
    const refused = await monctl(["store", "clean", "--broker", source.address]);
    expect(refused.code).not.toBe(0);
    expect(refused.stderr).toContain("the store is not in Redis");
  });
});

it("lists no job as a host, and finds hosts by the labels of their series", { timeout }, async () => {
  const reportOf = (hostId: string, labels: Record<string, string>): string => {
    const samples = [
      { name: "jobs", value: 1, labels: Object.entries(labels).map(([name, value]) => ({ name, value })) },
    ];
    return JSON.stringify({ hostId, timestampMs: String(Date.now()), samples });
  };
  const stdin = [
    reportOf("x-job", { instance: noInstance, job: "x-job" }),
    reportOf("x-telegraf", { instance: noInstance, host: "x-telegraf" }),
    reportOf("x-eu", { region: "eu" }),
  ].join("\n");
  const broker = ["--broker", source.address];
  expect((await monctl(["push", "--file", "-", ...broker], { stdin })).code).toBe(0);
  const listed = async (...flags: string[]) =>
    (await monctl(["hosts", "x-", "-q", "--sort", "id", ...flags, ...broker])).stdout;
  expect(await listed()).toBe("x-eu\nx-telegraf\n");
  expect(await listed("--all")).toBe("x-eu\nx-job\nx-telegraf\n");
  expect(await listed("--label", "region=eu")).toBe("x-eu\n");
});

// This test must be the last, because it makes both brokers require a token.
it("asks before the first token cuts off senders, and restores tokens only on request", {
  timeout,
}, async () => {
  const create = ["token", "create", "admin", "--broker", source.address];
  const terminal = { inputTerminal: true, errorTerminal: true };
  const declined = await runToEnd(create, { ...terminal, stdin: "n\n" });
  expect(declined.stderr).toMatch(/refuses callers without one, .* web-0, .*no token was created/s);
  expect((await source.admin.listTokens({})).tokens).toEqual([]);

  const env = { MON_TOKEN: (await runToEnd(create, { ...terminal, stdin: "y\n" })).stdout.trim() };
  const second = await runToEnd(create, { ...terminal, env });
  expect(second).toMatchObject({ code: 0, stderr: expect.not.stringContaining("first token") });
  const listed = await runToEnd(["token", "list", "--json", "--broker", source.address], { env });
  expect(JSON.parse(listed.stdout).tokens).toHaveLength(2);

  expect(
    (await runToEnd(["backup", "create", file, "--force", "--broker", source.address], { env })).code,
  ).toBe(0);
  const restore = ["backup", "restore", file, "--json", "--broker", target.grpcUrl, "--ca", ca];
  expect((await runToEnd(restore)).stderr).toContain("the backup also has tokens");
  expect((await target.admin.listTokens({})).tokens).toEqual([]);
  expect(JSON.parse((await runToEnd([...restore, "--tokens"])).stdout).added).toEqual({ tokens: 2 });
  await expect(target.admin.status({})).rejects.toThrow("a token or a certificate is needed");
  expect(JSON.parse((await runToEnd([...restore, "--tokens"], { env })).stdout).added).toEqual({ tokens: 0 });
});
