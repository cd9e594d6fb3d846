import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createClient } from "@connectrpc/connect";
import { BoardService } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { BrokerProcess, runBroker } from "../../../tools/harness/broker-process.ts";
import { freePorts } from "../../../tools/harness/free-port.ts";
import { hasSeaweedfs, startSeaweedfs } from "../../../tools/harness/seaweedfs.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { runToEnd } from "./support/run.ts";

const isFull = process.env.MON_TEST === "full";
const timeout = 300_000;
const day = 86_400_000;
const made = "made a scheduled backup";
const set = (...settings: string[]): string[] => settings.flatMap((setting) => ["--set", setting]);

/** Runs a command that must succeed, and returns its output. */
async function monctl(env: Record<string, string>, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runToEnd(args, { env });
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

/** Runs `cluster restore`, and returns the result of each part. */
async function restore(env: Record<string, string>, ...args: string[]): Promise<Record<string, string>> {
  const { parts } = JSON.parse(await monctl(env, "cluster", "restore", "--json", ...args));
  return Object.fromEntries(parts.map(({ what, result }: Record<string, string>) => [what, result]));
}

/** Gives a broker one of everything, and a sample that the default retention would drop. @returns an admin's token */
async function fill({ admin, alerts, hosts, monitor, transport, address }: BrokerProcess): Promise<string> {
  // A new cluster refuses changes until it has agreed on the version of its commands.
  await vi.waitFor(() => createClient(BoardService, transport).createBoard({ name: "Shop" }), waiting);
  await admin.changeConfig({ set: { "store.retentionMs": "30d" } });
  await monitor.push({
    reports: [
      {
        hostId: "web-1",
        timestampMs: BigInt(Date.now() - 20 * day),
        samples: [{ name: "load", value: 4711 }],
      },
    ],
  });
  await alerts.applyRules({
    name: "mine",
    text: "groups: [{name: g, rules: [{alert: Mine, expr: vector(1)}]}]",
  });
  const matchers = [{ label: "alertname", type: "=", value: "Mine" }];
  await alerts.createSilence({ silence: { matchers, endsAtMs: BigInt(Date.UTC(2100, 0)) } });
  await vi.waitFor(() => alerts.acknowledgeAlerts({ matchers, createdBy: "ann" }), waiting);
  await hosts.registerHost({ hostId: "db-1", labels: { rack: "机架 7" } });
  return (await monctl({ MON_BROKER: address }, "token", "create", "admin", "--ttl", "1d")).trim();
}

async function expectFilled(
  { admin, alerts, hosts, transport, httpUrl }: BrokerProcess,
  token: string,
): Promise<void> {
  const call = { headers: { authorization: `Bearer ${token}` } };
  await expect(admin.status({})).rejects.toThrow("unauthenticated");
  expect((await admin.status({}, call)).store?.retentionMs).toBe(BigInt(30 * day));
  expect(await (await fetch(`${httpUrl}/api/v1/query?query=load[30d]`, call)).text()).toContain('"4711"');
  expect((await createClient(BoardService, transport).listBoards({}, call)).boards).toMatchObject([
    { name: "Shop" },
  ]);
  expect((await alerts.listSilences({}, call)).silences).toMatchObject([{ matchers: [{ value: "Mine" }] }]);
  expect((await hosts.getHost({ key: "db-1" }, call)).host?.labels).toEqual({ rack: "机架 7" });
  await expect
    .poll(async () => (await alerts.listRuleGroups({}, call)).groups.map(({ file }) => file), waiting)
    .toContain("mine");
}

it.each([
  ["a standalone broker", []],
  ["a cluster", ["--bootstrap", "--peer-port", "0"]],
])("a backup that %s makes at its start restores everything into a new one", { timeout }, async (_, mode) => {
  await using temp = await TempDirectory.create();
  const args = [...mode, "--node-id", "a", ...set(`store.backup.directory=${temp.path}`)];
  await using first = await BrokerProcess.start({ args: [...args, ...set("alerts.everyMs=1s")] });
  const token = await fill(first);
  await first.stop();
  await using lost = await BrokerProcess.start({
    dataDir: first.dataDir,
    args: [...args, ...set("store.backup.everyMs=1h")],
  });
  await lost.logged(made);
  await lost.kill();

  // The successor has already added a newer, empty backup to the directory.
  await using next = await BrokerProcess.start({
    args: [...args, "--node-id", "next", ...set("store.backup.everyMs=1h")],
  });
  await next.logged(made);
  const env = { MON_BROKER: next.address };
  const all = (result: string) => ({
    settings: result,
    hosts: result,
    silences: result,
    acknowledgements: result,
    rules: result,
    tokens: result,
  });
  // Without the settings, the retention is too short for the sample.
  const refused = await runToEnd(["cluster", "restore", temp.path, "--no-state"], { env });
  expect([refused.code, refused.stderr]).toEqual([
    1,
    expect.stringMatching(/retention of 30d.*--allow-partial/),
  ]);
  expect(await restore(env, temp.path, "--dry-run", "--no-state", "--allow-partial")).not.toHaveProperty(
    "rules",
  );
  expect(await restore(env, temp.path, "--dry-run", "--tokens")).toMatchObject(all("1 would be added"));
  expect(await vi.waitFor(() => restore(env, temp.path, "--tokens"), waiting)).toHaveProperty(
    "tokens",
    "1 added",
  );
  await expectFilled(next, token);
  expect(await restore({ ...env, MON_TOKEN: token }, temp.path, "--tokens")).toMatchObject(all("0 added"));

  const recovery = await runBroker(["--data-dir", join(temp.path, "empty"), "--recover-cluster", temp.path]);
  expect(recovery).toMatchObject({
    code: 73,
    stderr: expect.stringContaining(mode.length === 0 ? "no scheduled backup with" : "several clusters"),
  });
});

it.runIf(isFull)(
  "an acknowledgement applies although the new broker has raised its alert before the restore",
  async () => {
    await using temp = await TempDirectory.create();
    const file = join(temp.path, "reports.backup");
    const matchers = [{ label: "alertname", type: "=", value: "Mine" }];
    const startFiring = async () => {
      const broker = await BrokerProcess.start({ args: set("alerts.everyMs=1s") });
      await broker.alerts.applyRules({
        name: "mine",
        text: "groups: [{name: g, rules: [{alert: Mine, expr: vector(1)}]}]",
      });
      await expect
        .poll(
          async () => (await fetch(`${broker.httpUrl}/api/v1/query?query=ALERTS_FOR_STATE`)).text(),
          waiting,
        )
        .toContain("Mine");
      return broker;
    };
    await using lost = await startFiring();
    await vi.waitFor(() => lost.alerts.acknowledgeAlerts({ matchers, createdBy: "ann" }), waiting);
    await monctl({ MON_BROKER: lost.address }, "backup", "create", file);
    await using next = await startFiring();
    await restore({ MON_BROKER: next.address }, temp.path);
    expect(await monctl({ MON_BROKER: next.address }, "alert", "ls", "--json")).toContain('"ann"');
  },
);

it("restored settings neither replace later changes nor delete samples at once", { timeout }, async () => {
  await using source = await BrokerProcess.start();
  await using target = await BrokerProcess.start();
  const file = join(source.directory, "mon.backup");
  await source.admin.changeConfig({
    set: { "store.retentionMs": "1h", "store.retentionGraceMs": "0", "limits.labelsMax": "8" },
  });
  await monctl({ MON_BROKER: source.address }, "backup", "create", file);
  await target.admin.changeConfig({ set: { "limits.labelsMax": "9" } });
  await target.admin.changeConfig({ unset: ["limits.labelsMax"] });
  await target.monitor.push({
    reports: [
      { hostId: "web-1", timestampMs: BigInt(Date.now() - day), samples: [{ name: "load", value: 4711 }] },
    ],
  });

  const command = ["backup", "restore", file, "--json", "--broker", target.address];
  expect((await runToEnd(command)).stderr).toContain("the backup also has settings: --state adds them");
  const { stdout, stderr } = await runToEnd([...command, "--state"]);
  expect(JSON.parse(stdout).added).toEqual({ settings: 1 });
  expect(stderr).toContain("is left out, because the retention gets shorter");
  expect(JSON.parse((await runToEnd([...command, "--state"])).stdout).added).toEqual({ settings: 0 });
  expect(await (await fetch(`${target.httpUrl}/api/v1/query?query=load[2d]`)).text()).toContain('"4711"');
});

it("the status names a failed backup at once, until one succeeds", { timeout }, async () => {
  await using temp = await TempDirectory.create();
  const obstacle = join(temp.path, "backups");
  await writeFile(obstacle, "");
  await using broker = await BrokerProcess.start({
    args: set("store.backup.everyMs=1h", `store.backup.directory=${obstacle}`),
  });
  const status = async () => (await runToEnd(["status", "--broker", broker.address])).stdout;
  await broker.logged("could not make a scheduled backup");
  expect(await status()).toMatch(
    /warning: the last scheduled backup failed: .*backups.*no complete backup is known/,
  );
  await rm(obstacle);
  await broker.admin.changeConfig({ set: { "store.backup.everyMs": "2h" } });
  await broker.logged(made);
  expect(await status()).not.toContain("scheduled backup");
});

it.runIf(isFull)(
  "one setting covers a cluster that grows, and a restore brings back nothing that was deleted",
  async () => {
    await using temp = await TempDirectory.create();
    const [port] = await freePorts(1);
    const common = set(`store.backup.directory=${temp.path}`, "store.backup.incremental=true");
    await using a = await BrokerProcess.start({
      args: [
        "--node-id",
        "a",
        "--bootstrap",
        "--peer-port",
        `${port}`,
        ...common,
        ...set("store.backup.everyMs=1d"),
      ],
    });
    const env = { MON_BROKER: a.address };
    const status = async () => JSON.parse(await monctl(env, "status", "--json"));
    await vi.waitFor(() => createClient(BoardService, a.transport).createBoard({ name: "Shop" }), waiting);
    await vi.waitFor(() => monctl(env, "push", "--host", "web-1", "kept=1", "deleted=2"), waiting);
    await monctl(env, "cluster", "backup", "--all", temp.path);
    await monctl(env, "board", "delete", "Shop");
    await monctl(env, "delete", "deleted", "--yes");
    const deletedMs = Date.now();

    await using _b = await BrokerProcess.start({
      args: ["--node-id", "b", "--join", `127.0.0.1:${port}`, "--peer-port", "0", ...common],
    });
    await expect
      .poll(() => monctl(env, "status"), waiting)
      .toContain("warning: no backups are scheduled on b");
    expect((await status()).backups.restorableUntilMs).toBeNull();
    await monctl(env, "config", "set", "store.backup.everyMs=1d");
    await expect
      .poll(async () => (await status()).backups.restorableUntilMs ?? 0, waiting)
      .toBeGreaterThan(deletedMs);
    // A delete raises the epoch of the ring. It must not start backups, which would evict those from before it.
    await monctl(env, "delete", "kept", "--yes");
    expect((await status()).backups.restorableUntilMs).toBeGreaterThan(deletedMs);

    await using target = await BrokerProcess.start();
    await restore({ MON_BROKER: target.address }, temp.path, "--no-state");
    const names = await (await fetch(`${target.httpUrl}/api/v1/label/__name__/values`)).text();
    expect(names.match(/"(kept|deleted)"/g)).toEqual(['"kept"']);
    expect((await createClient(BoardService, target.transport).listBoards({})).boards).toEqual([]);
  },
);

it.runIf(isFull && hasSeaweedfs)(
  "three secured brokers are recovered from S3 with seven commands, and record the loss",
  { timeout },
  async () => {
    await using stack = new AsyncDisposableStack();
    const { path } = stack.use(await TempDirectory.create());
    const s3 = stack.use(await startSeaweedfs()).options;
    const bucket = "s3://backups/mon";
    const ids = ["mon-1", "mon-2", "mon-3"];
    const peerPorts = await freePorts(ids.length);
    const env = {
      AWS_ENDPOINT_URL: s3.endpoint,
      AWS_ACCESS_KEY_ID: s3.accessKeyId,
      AWS_SECRET_ACCESS_KEY: s3.secretAccessKey,
      MON_BROKER: "https://127.0.0.1",
      MON_CA: join(path, "mon-1/ca.pem"),
      MON_TOKEN_FILE: join(path, "mon-1/admin.token"),
    };
    const start = async (id: string, ...more: string[]): Promise<BrokerProcess> => {
      const destination = set(
        `store.backup.directory=${bucket}`,
        ...Object.entries(s3).map(([key, value]) => `store.backup.s3.${key}=${value}`),
      );
      const args = [
        "--config",
        join(path, id, "broker.yaml"),
        "--peer-port",
        `${peerPorts[ids.indexOf(id)]}`,
        ...destination,
        ...more,
      ];
      const broker = stack.use(await BrokerProcess.start({ args }));
      if (id === "mon-1") env.MON_BROKER = `https://${broker.address}`;
      return broker;
    };
    const allActive = () =>
      expect.poll(async () => (await monctl(env, "cluster")).match(/ active /g), waiting).toHaveLength(3);
    const local = (id: string): string[] => [
      "--node-id",
      id,
      "--listen",
      "127.0.0.1",
      "--out",
      join(path, id),
    ];
    const passphrase = ["--passphrase-file", join(path, "passphrase")];
    await writeFile(passphrase[1]!, "correct horse battery");

    await monctl({}, "tls", "init", "--host", "127.0.0.1", ...local("mon-1"));
    const lost = [await start("mon-1")];
    for (const id of ids.slice(1)) {
      const [enrol] = (await vi.waitFor(() => monctl(env, "token", "join", id), waiting)).split("\n");
      await monctl({}, ...enrol!.split(" ").slice(1), "--host", "127.0.0.1", ...local(id));
      lost.push(await start(id));
    }
    await allActive();
    expect(await readFile(join(path, "mon-1/peers.json"), "utf8")).toContain("mon-3");
    await monctl(env, "cluster", "backup", "--all", bucket, "--files", join(path, "mon-1"), ...passphrase);
    // Only the scheduled backups have the samples and the token.
    const hosts = Array.from({ length: 20 }, (_, i) => `web-${i}`);
    for (const host of hosts) await vi.waitFor(() => monctl(env, "push", "--host", host, "load=1"), waiting);
    const reader = (await monctl(env, "token", "create", "reader")).trim();
    await monctl(env, "config", "set", "store.backup.everyMs=1h", "store.backup.incremental=true");
    for (const broker of lost) await broker.logged(made);
    for (const broker of lost) await broker.kill();
    for (const id of ids) await rm(join(path, id), { recursive: true });

    const restoreFiles = ["tls", "restore", `${bucket}/files.backup`, ...passphrase];
    await monctl(env, ...restoreFiles, "--out", join(path, "mon-1"));
    const signer = await start("mon-1", "--recover-cluster", bucket, "--yes", "--start");
    const others: BrokerProcess[] = [];
    for (const id of ids.slice(1)) {
      await monctl(env, ...restoreFiles, ...local(id));
      others.push(await start(id));
    }
    await restore(env, bucket);
    await expect
      .poll(async () => (await runToEnd(["cluster", "restore", bucket], { env })).stderr, waiting)
      .toMatch(/still lost: \w+ +the cluster was recovered from a backup.*run monctl store accept-loss/);
    await monctl(env, "store", "accept-loss", "--yes");

    await allActive();
    const asReader = { MON_BROKER: `https://${others[0]!.address}`, MON_CA: env.MON_CA, MON_TOKEN: reader };
    await expect
      .poll(async () => new Set((await monctl(asReader, "query", "load")).match(/web-\d+/g)), waiting)
      .toEqual(new Set(hosts));
    expect(signer.stdout).not.toContain(s3.secretAccessKey);

    // Only mon-1 has the CA's key, so its removal needs a confirmation, whether it runs or not.
    const declining = {
      env: { ...env, MON_BROKER: asReader.MON_BROKER },
      inputTerminal: true,
      errorTerminal: true,
      stdin: "n\n",
    };
    const remove = () => runToEnd(["cluster", "remove", "mon-1"], declining);
    await expect.poll(remove, waiting).toMatchObject({
      code: 6,
      stderr: expect.stringContaining("mon-1 is the only broker that has ca.key"),
    });
    await signer.kill();
    expect(await remove()).toMatchObject({
      code: 6,
      stderr: expect.stringContaining("mon-1 may be the only broker that has ca.key"),
    });
  },
);
