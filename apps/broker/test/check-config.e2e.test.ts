import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { runBroker } from "../../../tools/harness/broker-process.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";

let temp: TempDirectory;
beforeAll(async () => {
  temp = await TempDirectory.create();
});
afterAll(() => temp[Symbol.asyncDispose]());

/** Writes a file and returns its path. */
async function file(name: string, content: string, encoding: BufferEncoding = "utf8"): Promise<string> {
  const path = join(temp.path, name);
  await writeFile(path, content, encoding);
  return path;
}

/** Returns the exit code and output of `--check-config`. */
async function check(...args: string[]): Promise<[code: number | null, said: string[]]> {
  const { code, stdout, stderr } = await runBroker(["--check-config", ...args]);
  return [code, `${stdout}${stderr}`.trimEnd().split("\n")];
}

const valid = [0, ["the configuration is valid"]];
const timeout = 300_000;

it("says what is wrong in all files that a configuration names, by line", { timeout }, async () => {
  const hosts = await file(
    "hosts.yaml",
    "- targets:\n    - db-1:9100\n    - db-2\n- hostId: 7\n  adress: web-1:80\n",
  );
  const pem = await file("cert.pem", "nothing");
  const config = await file(
    "broker.yaml",
    `hosts: { file: ${hosts} }\ntls: { certFile: ${pem}, keyFile: ${temp.path}/none.pem }\n`,
  );
  expect(await check("--config", config)).toEqual([
    78,
    [
      "mon-broker: 4 problems:",
      `tls.certFile: expected a file in PEM, got one without -----BEGIN; openssl makes PEM of other formats (${pem})`,
      expect.stringMatching(/^tls\.keyFile: expected a file that can be read, got ENOENT.*none\.pem\)$/),
      `hosts.file: expected host:port, got "db-2" (${hosts}:3)`,
      `hosts.file: expected hostId, address, labels, got "adress" (${hosts}:4)`,
    ],
  ]);
});

it("takes a list of hosts that Prometheus reads, with numbers and a byte order mark", {
  timeout,
}, async () => {
  const hosts = await file("sd.json", '\ufeff[{"targets": ["db_1:9100"], "labels": {"rack": 12}}]');
  expect(await check("--set", `hosts.file=${hosts}`)).toEqual(valid);
});

it.each([
  ["latin1", "dataDir: /caf\u00e9\n"],
  ["utf16le", "\ufefflisten: { grpcPort: 1 }\n"],
  ["utf16le", "listen: { grpcPort: 1 }\n"],
] as const)("refuses a configuration in %s by name", { timeout }, async (encoding, content) => {
  const config = await file("encoded.yaml", content, encoding);
  const [code, [line, ...others]] = await check("--config", config);
  expect([code, others]).toEqual([78, []]);
  expect(line).toContain(
    `mon-broker: --config: expected UTF-8, got other bytes on line 1; the file probably has another encoding`,
  );
  expect(line).toContain(`(${config})`);
});

it("prints a file that is valid, with a secret as the reference to its file", { timeout }, async () => {
  const token = `mon_0123456789abcdef_${"x".repeat(43)}`;
  const tokenFile = await file("admin.token", token);
  const { stdout } = await runBroker(["--print-config", "--set", `access.adminTokenFile=${tokenFile}`]);
  expect(stdout).toContain(`adminTokenFile: ${tokenFile}`);
  expect(stdout).toContain("# cacheBytes: 128MiB");
  // A value would make a new cluster shard by time.
  expect(stdout).toContain("# shardBucketMs: 1h");
  expect(stdout).not.toContain(token);
  expect(await check("--config", await file("printed.yaml", stdout))).toEqual(valid);
});

it("names the settings of Redis for which writes would be refused", { timeout }, async () => {
  const directives = { appendonly: "no", maxmemory: "64mb", "maxmemory-policy": "volatile-lru" };
  await using redis = await startDeployment("standalone", { directives });
  const args = redisSettings(redis).map((setting) => `--set=${setting}`);
  expect(await check(...args)).toEqual([
    78,
    [expect.stringContaining("maxmemory-policy volatile-lru"), expect.stringContaining("appendonly no")],
  ]);
  expect(await check(...args, "--set=store.redis.acceptsLoss=true")).toEqual(valid);
  await redis.stop();
  expect(await check(...args)).toEqual([0, [expect.any(String), expect.stringContaining("not checked")]]);
});
