import { cp, writeFile } from "node:fs/promises";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Namespaces } from "../chaos/faults/namespaces.ts";
import { followGuide } from "../harness/machines/guide.ts";
import { Machine } from "../harness/machines/machine.ts";
import { TempDirectory } from "../harness/temp-directory.ts";
import { findProgram } from "../setup.mjs";

const names = ["mon-1", "mon-2", "mon-3"];
const patience = { timeout: 240_000, interval: 2000 };
const haproxy = findProgram("haproxy");

/** What `apt install redis-server redis-sentinel` leaves. The server's unit is in `/usr`, and the sentinel's differs only in its command. */
const installRedis = `
echo redis:x:900:900::/var/lib/redis:/bin/false >> /etc/passwd; echo redis:x:900: >> /etc/group
install -d -o redis -g redis -m 2770 /etc/redis /var/lib/redis
for file in redis sentinel; do install -o redis -g redis -m 640 /dev/null /etc/redis/$file.conf; done
sed -e 's,redis.conf,sentinel.conf --sentinel,; s,^RuntimeDirectory=.*,RuntimeDirectory=sentinel,; /^PIDFile\\|^Alias/d' \\
  /usr/lib/systemd/system/redis-server.service > /etc/systemd/system/redis-sentinel.service`;

/** The same for HAProxy, whose own configuration has a `defaults` section for HTTP. */
const installHaproxy = `
mkdir /etc/haproxy
printf 'global\\n  uid 65534\\n  gid 65534\\ndefaults\\n  mode http\\n  option httplog\\n' > /etc/haproxy/haproxy.cfg
cat > /etc/systemd/system/haproxy.service <<END
[Service]
Type=notify
Environment=LD_LIBRARY_PATH=/machines/haproxy/lib/$(uname -m)-linux-gnu
ExecStart=/machines/haproxy/sbin/haproxy -Ws -f /etc/haproxy/haproxy.cfg
[Install]
WantedBy=multi-user.target
END`;

const canRun =
  process.env.MON_TEST === "full" &&
  haproxy !== undefined &&
  Machine.isPossible &&
  (await Namespaces.isPossible());

describe.runIf(canRun)("the guide to Redis with Sentinel", () => {
  const network = new Namespaces([...names, "lb-1"]);
  let temp: TempDirectory;
  let brokers: Machine[] = [];
  let balancer: Machine;
  /** The values of the samples that were acknowledged. */
  const written = [1, 2];

  beforeAll(async () => {
    temp = await TempDirectory.create();
    await network.open();
    const hosts = [...names, "lb-1"].map(
      (name) =>
        `${network.clientAddress(name).host} ${name}.example.org ${name}${name === "lb-1" ? " mon.example.org" : ""}\n`,
    );
    await writeFile(path.join(temp.path, "hosts"), ["127.0.0.1 localhost\n", ...hosts]);
    await cp(path.join(haproxy!, "../.."), path.join(temp.path, "haproxy"), {
      recursive: true,
      dereference: true,
    });
    brokers = names.map((name) => new Machine(name, temp.path, network.pathOf(name)));
    balancer = new Machine("lb-1", temp.path, network.pathOf("lb-1"));
    for (const machine of [...brokers, balancer]) {
      await machine.boot();
      await machine.run(`${machine === balancer ? installHaproxy : installRedis}\nsystemctl daemon-reload`);
    }
  });
  afterAll(async () => {
    for (const machine of [...brokers, balancer]) await machine.kill();
    await network.close();
    await temp[Symbol.asyncDispose]();
  });

  function monctl(command: string): Promise<string> {
    return balancer.run(
      `monctl --broker https://mon.example.org:7400 --ca ca.pem --token-file /machines/mon-1/etc/mon/admin.token ${command}`,
    );
  }

  async function findings(): Promise<string[]> {
    const { findings } = JSON.parse(await monctl("status --json"));
    return (findings as { kind: string; summary: string }[]).map(
      ({ kind, summary }) => `${kind}: ${summary}`,
    );
  }

  /** Waits until a further failure would be survived. Writes that were retried stay in the status for five minutes. */
  async function untilRedundant(): Promise<void> {
    const lasting = async () => (await findings()).filter((text) => !/^(writes_|reports_)/.test(text));
    await expect.poll(lasting, patience).toEqual([]);
  }

  async function writeNext(): Promise<void> {
    const value = written.length + 1;
    const push = `push rehearsal=${value} --host test-1 --time ${Date.now()}`;
    await expect.poll(() => monctl(push), patience).toBeDefined();
    written.push(value);
  }

  async function expectAllSamples(): Promise<void> {
    const stored = async () =>
      (await monctl("query rehearsal --host test-1 --points --output jsonl"))
        .trim()
        .split("\n")
        .flatMap((line) => JSON.parse(line).value ?? []);
    await expect.poll(stored, patience).toEqual(written);
  }

  async function primary(): Promise<Machine> {
    const roles = await Promise.all(brokers.map((machine) => machine.run("redis-cli ROLE")));
    return brokers[roles.findIndex((role) => role.startsWith("master"))]!;
  }

  test("has commands that run as they are written, and that move the primary", async () => {
    await followGuide("redis-sentinel.md", [...brokers, balancer]);
    await untilRedundant();
    await expectAllSamples();
    expect((await primary()).name).not.toBe("mon-1");
  });

  test.each([1, 2])("keeps every sample when the primary's machine loses power (%i)", async () => {
    const dead = await primary();
    await writeNext();
    // A machine without power does not close its connections.
    for (const other of [...brokers, balancer]) if (other !== dead) await network.cut(dead.name, other.name);
    await dead.kill();
    await writeNext();
    await expectAllSamples();
    expect((await findings()).join("\n")).toMatch(/^broker_down/m);

    await network.heal();
    await dead.boot();
    await untilRedundant();
  });

  test("returns by itself after all machines have lost power", async () => {
    for (const machine of [...brokers, balancer]) await machine.kill();
    await Promise.all([...brokers, balancer].map((machine) => machine.boot()));
    await writeNext();
    await expectAllSamples();
    await untilRedundant();
  });

  test("has given the brokers' user all the commands that they send", async () => {
    for (const machine of brokers)
      for (const port of [6379, 26379]) expect(await machine.run(`redis-cli -p ${port} ACL LOG`)).toBe("\n");
  });
});
