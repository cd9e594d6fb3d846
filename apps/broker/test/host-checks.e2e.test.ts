import { chmod, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createClient } from "@connectrpc/connect";
import { CheckStatus, HostService, HostState } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { BrokerProcess, runBroker } from "../../../tools/harness/broker-process.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { LoopbackServer } from "./support/identity-server.ts";
import { queryRange } from "./support/reports.ts";

const timeout = 300_000;

it("checks hosts by HTTP, gRPC and scripts as its file says, also when that changes", {
  timeout,
}, async () => {
  await using temp = await TempDirectory.create();
  await using page = await LoopbackServer.start("127.0.0.1", 0, (_, response) => response.end("all fine"));
  const script = join(temp.path, "lag");
  await writeFile(script, '#!/bin/sh\necho "$1 lags, $MON_NODE_ID"\nexit 1\n');
  await chmod(script, 0o755);
  const rule = { hosts: "web-*", intervalMs: 1_000, timeoutMs: 900 };
  const http = { ...rule, checkId: "page", kind: "http", url: `http://{address}:${page.port}/` };
  const config = join(temp.path, "mon.json");
  const write = (checks: readonly object[]) =>
    writeFile(
      config,
      JSON.stringify({ hosts: { checks, ranges: ["127.0.0.1"], scriptFolders: [temp.path] } }),
    );
  await write([
    { ...http, bodyMatch: "all (fine|well)" },
    { ...rule, checkId: "lag", kind: "script", path: script, args: ["{host}"] },
  ]);
  const options = { dataDir: join(temp.path, "data"), args: ["--config", config, "--node-id", "b1"] };
  await using broker = await BrokerProcess.start(options);
  const hosts = createClient(HostService, broker.transport);
  await hosts.registerHost({ hostId: "web-1", address: `127.0.0.1:${broker.grpcPort}` });

  const found = async () => {
    const { checks } = await hosts.getHost({ key: "web-1" });
    return Object.fromEntries(
      checks.map(({ checkId, lastStatus, output }) => [checkId, [lastStatus, output]]),
    );
  };
  await vi.waitFor(
    async () =>
      expect(await found()).toMatchObject({
        page: [CheckStatus.PASSING, "200"],
        // The script does not inherit the broker's environment.
        lag: [CheckStatus.WARNING, "web-1 lags, \n"],
      }),
    { timeout, interval: 100 },
  );

  await write([
    { ...http, bodyMatch: "never" },
    { ...rule, checkId: "api", kind: "grpc", port: broker.grpcPort },
  ]);
  broker.signal("SIGHUP");
  await vi.waitFor(
    async () => {
      const { page: answer, api, lag } = await found();
      expect(answer?.[0]).toBe(CheckStatus.CRITICAL);
      expect(api).toEqual([CheckStatus.PASSING, "the server is SERVING"]);
      expect(lag).toBeUndefined();
    },
    { timeout, interval: 100 },
  );

  // Check results are stored as series, so they survive a restart.
  broker.signal("SIGTERM");
  await broker.exited;
  await using next = await BrokerProcess.start(options);
  const kept = async (name: string) => {
    const { series } = await queryRange(next.query, { hosts: ["b1"], name });
    return series.map(({ labels, points }) => ({
      ...labels,
      values: new Set(points.map(([, value]) => value)),
    }));
  };
  const { PASSING, WARNING, CRITICAL } = CheckStatus;
  const host = "web-1";
  const statuses = await kept("mon_host_check_status");
  expect(statuses).toContainEqual({ host, check: "page", values: new Set([PASSING, CRITICAL]) });
  expect(statuses).toContainEqual({ host, check: "lag", values: new Set([WARNING]) });
  const [states] = await kept("mon_host_state");
  expect(states!.values).toContain(HostState.REGISTERED);
});

it("names the rule that makes no check before it starts", async () => {
  const rule = '[{ hosts: "*", checkId: lag, kind: script, path: /tmp/lag }]';
  const { code, stderr } = await runBroker(["--check-config", "--set", `hosts.checks=${rule}`]);
  expect([code, stderr]).toEqual([
    78,
    expect.stringMatching(/^mon-broker: hosts\.checks\[0\]: expected no script/),
  ]);
});
