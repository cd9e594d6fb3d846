import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { MonitorService } from "@mon/proto";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { startBroker } from "./support/broker.ts";
import { type Deployed, deployments, startDeployment } from "./support/deployments.ts";
import type { Finished } from "./support/monctl.ts";
import { runToEnd, start } from "./support/run.ts";

/** Allows for starting a broker on a busy machine. */
const timeout = 300_000;

let broker: Deployed;
const identity = { agent: "mon-agent", version: "0.1.0", clusterId: "", protocol: { min: 1, max: 1 } };
const agent = createServer((_, response) => response.end(JSON.stringify({ ...identity, hostId: "web-1" })));
const stranger = createServer((_, response) => response.end("hello"));
let port = "";

beforeAll(async () => {
  agent.listen(0, "127.9.0.5");
  await once(agent, "listening");
  port = String((agent.address() as AddressInfo).port);
  stranger.listen(Number(port), "127.9.0.9");
}, timeout);
afterAll(() => {
  agent.close();
  stranger.close();
});

const run = (...args: string[]): Promise<Finished> =>
  runToEnd(["hosts", ...args, "--broker", broker.address], { now: Date.now() });

describe.each(deployments)("monctl hosts on %s", { timeout }, (deployment) => {
  beforeAll(async () => {
    broker = await startDeployment(deployment, ["--set", 'hosts.ranges=["127.9.0.0/16"]']);
    return () => broker[Symbol.asyncDispose]();
  }, timeout);

  it("scan finds an agent, and says who was turned down and why", async () => {
    const { code, stdout } = await run("scan", "127.9.0.0/28", "--port", port, "--rate", "1000");
    expect(code).toBe(0);
    expect(stdout).toMatch(/ is done: 1 agents at 14 of 14 addresses, in /);
    expect(stdout).toContain(`127.9.0.9:${port}  its answer is not an agent's`);
    const scans = JSON.parse((await run("scans", "--json")).stdout);
    expect(scans).toMatchObject({ scans: [{ state: "done", accepted: 1, notAgents: 1 }] });
    const gone = await run("scans", "--cancel", scans.scans[0].scan);
    expect([gone.code, gone.stderr]).toEqual([3, expect.stringContaining("is not running")]);
  });

  it("add, show, maintain and remove a host", async () => {
    expect(await run("add", "--address", `127.9.0.5:${port}`, "--label", "zone=a")).toMatchObject({
      code: 0,
      stdout: "web-1: registered\n",
    });
    const lasting = await run("maintain", "web-1", "--for", "2h", "--reason", "new disks");
    expect(lasting.stdout).toMatch(/^web-1: in maintenance until 2/);
    // The broker evaluates the host's state within a second.
    const stdout = await vi.waitFor(async () => {
      const shown = await run("show", "web-1");
      expect(shown.stdout).toMatch(/^web-1 is registered, for .*: nothing is known of its health\n/);
      return shown.stdout;
    }, timeout);
    expect(stdout).toMatch(/WHEN +FROM +TO +WHY\n/);
    expect(stdout).toMatch(/maintenance +until 2.*, by anonymous: new disks\n/);
    expect(stdout).toMatch(/labels +zone=a\n/);
    await run("maintain", "web-1", "--end");
    const shown = JSON.parse((await run("show", "web-1", "--json")).stdout);
    expect(shown).toMatchObject({ host: "web-1", maintenance: null, sources: ["scan", "api"] });
    expect((await run("remove", "web-1")).code).toBe(0);
    expect((await run("remove", "web-1")).code).toBe(3);
  });

  it("force says what came of it on each broker, and fails when one does not answer", async () => {
    expect(await run("force")).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^0 hosts have gone down; .*\n\nBROKER +HELD BACK AT +DOWN NOW\n/),
    });
    const alarm = { sinceMs: 1_000n, failing: 9n, watched: 10n };
    const brokers = [
      { brokerId: "mon-1", alarm, hostsDown: 9n },
      { brokerId: "mon-2", problem: "mon-2 is silent" },
    ];
    await using alarmed = await startBroker({ hosts: { forceDown: () => ({ brokers }) } });
    const forced = await runToEnd(["hosts", "force", "--broker", alarmed.url]);
    expect(forced.code).toBe(1);
    expect(forced.stdout).toMatch(
      /^9 hosts have gone down; .*\n\n.*\nmon-1 +9 of 10 hosts +9\nmon-2 +- +no answer\n$/,
    );
    expect(forced.stderr).toContain(
      "mon-2 did not answer, so its failing hosts may still be suspect: mon-2 is silent",
    );
    const { stdout } = await runToEnd(["hosts", "force", "--json", "--broker", alarmed.url]);
    expect(JSON.parse(stdout)).toEqual({
      hostsDown: 9,
      brokers: [
        {
          broker: "mon-1",
          hostsDown: 9,
          problem: null,
          alarm: { sinceMs: 1_000, failing: 9, watched: 10, endsAtMs: null },
        },
        { broker: "mon-2", alarm: null, hostsDown: 0, problem: "mon-2 is silent" },
      ],
    });
  });

  it("refuse what no host may be, with the reason", async () => {
    const refused = await run("add", "--address", "127.0.0.1:80");
    expect([refused.code, refused.stderr]).toEqual([2, expect.stringContaining("none of the ranges")]);
    expect((await run("add", "web 1")).stderr).toContain('got "web 1"');
    expect((await run("scan", "127.0.0.0/24")).stderr).toContain("none of the ranges that are allowed");
    expect((await run("show", "unknown")).code).toBe(3);
  });

  it("watch tells of changes as they happen, as JSON lines", async () => {
    const monitor = createClient(
      MonitorService,
      createGrpcTransport({ baseUrl: `http://${broker.address}` }),
    );
    const watching = start([
      ...["hosts", "watch", "db-", "--state", "healthy", "--json"],
      ...["--broker", broker.address],
    ]);
    // The watch sees only changes after it has started, so keep adding hosts until it prints one.
    const calls: Promise<unknown>[] = [];
    const sending = setInterval(() => {
      const hostId = `db-${calls.length}`;
      const registered = monitor.register({ hostId, agentName: "test", agentVersion: "1.0.0" });
      calls.push(registered.then(() => monitor.heartbeat({ hostId })));
    }, 200);
    let text = "";
    for await (const chunk of watching.stdout) {
      text += chunk;
      if (text.includes("\n")) watching.interrupt();
    }
    clearInterval(sending);
    await Promise.all(calls);
    expect(await watching.exitCode).toBe(0);
    expect(JSON.parse(text.split("\n", 1)[0]!)).toMatchObject({
      host: expect.stringMatching(/^db-\d+$/),
      to: "healthy",
      reason: "its heartbeat comes",
    });
  });

  it("still list hosts by prefix", async () => {
    const listed = await run("web-", "--json");
    expect([listed.code, JSON.parse(listed.stdout).hosts]).toEqual([0, []]);
  });
});
