import { X509Certificate } from "node:crypto";
import { appendFile, mkdtemp, readFile, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { runToEnd as monctl } from "./support/run.ts";

/** Allows for starting several Node processes on a busy machine. */
const timeout = 300_000;
/** How long the cluster may take to reach a state on a busy machine. */
const waiting = { timeout: 60_000, interval: 200 };
const inMemory = ["--peer-port", "0", "--set", "store.kind=memory"];

let directory: string;
let first: BrokerProcess;
/** The environment variables of an admin's shell. */
let admin: Record<string, string>;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "monctl-secured-"));
  const out = join(directory, "mon-1");
  const loopback = ["--host", "127.0.0.1", "--listen", "127.0.0.1", "--out", out];
  const { code, stdout } = await monctl(["tls", "init", "--node-id", "mon-1", ...loopback]);
  expect(code).toBe(0);
  const [command] = stdout.split("\n");
  expect(command).toBe(`mon-broker --config ${out}/broker.yaml`);
  first = await BrokerProcess.start({ args: [...command!.split(" ").slice(1), ...inMemory] });
  admin = {
    MON_BROKER: `https://${first.address}`,
    MON_CA: join(out, "ca.pem"),
    MON_TOKEN_FILE: join(out, "admin.token"),
  };
}, timeout);
afterAll(async () => {
  await first?.[Symbol.asyncDispose]();
  await rm(directory, { recursive: true });
});

describe("a cluster that was made secure", { timeout }, () => {
  it("keeps its secrets where only their owner reads them, and replaces nothing unasked", async () => {
    for (const name of ["ca.key", "broker.key", "admin.key", "admin.token"])
      expect((await stat(join(directory, "mon-1", name))).mode & 0o777).toBe(0o600);
    const again = await monctl(["tls", "init", "--out", join(directory, "mon-1")]);
    expect([again.code, again.stderr]).toEqual([
      6,
      expect.stringMatching(/ca\.pem already exists.*\n.*--force/),
    ]);
  });

  it("refuses callers without a token or certificate, and says how to get one", async () => {
    const { MON_BROKER, MON_CA, MON_TOKEN_FILE } = admin as Record<
      "MON_BROKER" | "MON_CA" | "MON_TOKEN_FILE",
      string
    >;
    const refused = await monctl(["status"], { env: { MON_BROKER, MON_CA } });
    expect([refused.code, refused.stderr]).toEqual([
      4,
      expect.stringMatching(/a token or a certificate is needed.*\n.*MON_TOKEN/),
    ]);
    expect((await monctl(["status"], { env: { MON_BROKER, MON_CA, MON_TOKEN_FILE } })).code).toBe(0);
    const certificate = [
      "--cert",
      join(directory, "mon-1", "admin.pem"),
      "--key",
      join(directory, "mon-1", "admin.key"),
    ];
    expect((await monctl(["status", ...certificate], { env: { MON_BROKER, MON_CA } })).code).toBe(0);
    const brokers = [
      "--cert",
      join(directory, "mon-1", "broker.pem"),
      "--key",
      join(directory, "mon-1", "broker.key"),
    ];
    expect((await monctl(["status", ...brokers], { env: { MON_BROKER, MON_CA } })).code).toBe(4);
  });

  it("makes, lists and revokes tokens, and shows none of them in a trace", async () => {
    const made = await monctl(["token", "create", "reader", "--ttl", "1h", "--note", "rack 7", "--json"], {
      env: admin,
    });
    const { token, id } = JSON.parse(made.stdout);
    const { MON_BROKER, MON_CA } = admin;
    const reader = { MON_BROKER: MON_BROKER!, MON_CA: MON_CA!, MON_TOKEN: token };
    const traced = await monctl(["hosts", "--trace"], { env: reader });
    expect([traced.code, traced.stderr.includes(token)]).toEqual([0, false]);
    expect((await monctl(["token", "list"], { env: reader })).code).toBe(4);
    const listed = await monctl(["token", "list"], { env: admin });
    expect(listed.stdout).toMatch(new RegExp(`${id} +reader +\\* .* rack 7`));
    const create = await monctl(["token", "create", "agent", "--hosts", "web-*", "--trace"], { env: admin });
    expect(create.stderr).toContain(`${create.stdout.slice(0, 21)}…`);
    expect(create.stderr).not.toContain(create.stdout.trim());
    expect((await monctl(["token", "revoke", id], { env: admin })).code).toBe(0);
    expect((await monctl(["hosts"], { env: reader })).code).toBe(4);
    expect((await monctl(["token", "revoke", id], { env: admin })).code).toBe(3);
    const wide = await monctl(["token", "create", "reader", "--hosts", "web-*"], { env: admin });
    expect([wide.code, wide.stderr]).toEqual([
      2,
      expect.stringContaining("only the tokens of agents can have a pattern of hosts"),
    ]);
  });

  it("writes what its brokers agree on to a file of their owner's, and replaces none unasked", async () => {
    const file = join(directory, "cluster.backup");
    const made = await monctl(["cluster", "backup", file], { env: admin });
    expect(made).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/: cluster .*, members \(1\), tokens \(\d\)\n/),
    });
    expect((await stat(file)).mode & 0o777).toBe(0o600);
    expect((await monctl(["cluster", "backup", file], { env: admin })).code).toBe(6);
  });

  it("takes a second broker in by two printed commands, the first of which works once", async () => {
    const { stdout } = await monctl(["token", "join", "mon-2"], { env: admin });
    const [enroll, start] = stdout
      .trim()
      .split("\n")
      .map((line) => line.split(" "));
    expect(start!.join(" ")).toBe("mon-broker --config mon-2/broker.yaml");
    const out = join(directory, "mon-2");
    const here = ["--host", "127.0.0.1", "--listen", "127.0.0.1", "--out"];
    const impostor = enroll!.map((word) => (/^[0-9a-f]{64}$/.test(word) ? "0".repeat(64) : word));
    expect(await monctl([...impostor.slice(1), ...here, join(directory, "x")])).toMatchObject({
      code: 4,
      stderr: expect.stringContaining("a CA that does not match --ca-hash"),
    });
    const enrolled = await monctl([...enroll!.slice(1), ...here, out]);
    expect([enrolled.code, enrolled.stdout]).toEqual([0, `mon-broker --config ${out}/broker.yaml\n`]);
    expect(await monctl([...enroll!.slice(1), ...here, join(directory, "thief")])).toMatchObject({
      code: 4,
      stderr: expect.stringContaining("the join token for mon-2"),
    });
    expect((await monctl(["status"], { env: admin })).stdout).not.toMatch(/handshake|were refused/i);
    await using second = await BrokerProcess.start({
      args: ["--config", join(out, "broker.yaml"), ...inMemory],
    });
    await vi.waitFor(
      async () => expect((await monctl(["cluster", "-q"], { env: admin })).stdout).toBe("mon-1\nmon-2\n"),
      waiting,
    );
    // The peers file lets the first broker find its cluster again if its data directory is lost.
    await vi.waitFor(async () => {
      const peers = JSON.parse(await readFile(join(directory, "mon-1", "peers.json"), "utf8"));
      expect(Object.keys(peers)).toEqual(["mon-1", "mon-2"]);
    }, waiting);

    // The second broker has no ca.key. It names the broker that has one, and forwards certificate requests to it.
    const atSecond = { ...admin, MON_BROKER: `https://${second.address}` };
    const third = await monctl(["token", "join", "mon-3"], { env: atSecond });
    const command = third.stdout.split("\n")[0]!.split(" ");
    expect([third.code, command]).toEqual([0, expect.arrayContaining([`https://${first.address}`])]);
    const elsewhere = command.map((word) => word.replace(first.address, second.address));
    expect(await monctl([...elsewhere.slice(1), ...here, join(directory, "mon-3")])).toMatchObject({
      code: 0,
    });
    expect(await readFile(join(directory, "mon-3", "broker.pem"), "utf8")).toMatch(/^-----BEGIN CERT/);

    // A removed broker's certificate is refused, so its successor needs one whose validity starts after the removal.
    const removedAtMs = Date.now();
    expect(await monctl(["cluster", "remove", "mon-2"], { env: admin })).toMatchObject({
      code: 0,
      stdout: "mon-2: removed\n",
    });
    const next = (await monctl(["token", "join", "mon-2"], { env: admin })).stdout.split("\n")[0]!.split(" ");
    expect((await monctl([...next.slice(1), ...here, join(directory, "successor")])).code).toBe(0);
    const certificate = new X509Certificate(await readFile(join(directory, "successor", "broker.pem")));
    expect(certificate.validFromDate.getTime()).toBeGreaterThanOrEqual(removedAtMs);
    const readmit = ["cluster", "readmit", "mon-2"];
    expect((await monctl(readmit, { env: admin })).stdout).toBe("mon-2: readmitted\n");
    expect((await monctl(readmit, { env: admin })).code).toBe(3);
  });

  it("replaces certificates with --force, and keeps the configuration", async () => {
    const out = join(directory, "forced");
    const read = (name: string): Promise<string> => readFile(join(out, name), "utf8");
    const init = ["tls", "init", "--node-id", "mon-9", "--out", out];
    await monctl(init);
    const [certificate, generated] = [await read("broker.pem"), await read("broker.yaml")];
    await appendFile(join(out, "broker.yaml"), "store.retentionMs: 90d\n");
    const join9 = (await monctl(["token", "join", "mon-9"], { env: admin })).stdout
      .split("\n")[0]!
      .split(" ");
    for (const args of [[...join9.slice(1), "--host", "127.0.0.1", "--out", out], init]) {
      const { code, stderr } = await monctl([...args, "--force"]);
      expect([code, stderr]).toEqual([0, expect.stringContaining("kept the existing broker.yaml")]);
      expect(await read("broker.yaml")).toBe(`${generated}store.retentionMs: 90d\n`);
      expect(await read("broker.pem")).not.toBe(certificate);
    }
    expect(await read("broker.yaml.new")).toBe(generated);
  });

  it("signs for agents, by the authority that was made", async () => {
    const args = ["tls", "issue", "agent", "web-*", "--ca-dir", join(directory, "mon-1"), "--out", directory];
    expect((await monctl(args)).code).toBe(0);
    expect(await readFile(join(directory, "agent.pem"), "utf8")).toMatch(/^-----BEGIN CERTIFICATE/);
    expect((await monctl([...args.slice(0, 3), "a/b", ...args.slice(4)])).code).toBe(2);
    expect((await monctl([...args, "--host", "a", "--force"])).code).toBe(2);
  });
});
