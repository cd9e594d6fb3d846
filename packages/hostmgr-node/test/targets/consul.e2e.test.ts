import { existsSync } from "node:fs";
import { describe, expect, it, onTestFinished } from "vitest";
import { freePorts } from "../../../../tools/harness/free-port.ts";
import { Program } from "../../../../tools/harness/program.ts";
import { programFolder } from "../../../../tools/harness/programs.ts";
import { until } from "../../../../tools/harness/until.ts";
import { addressesOf, discover, folderWith } from "../support/discovery.ts";
import { expectSameTargets } from "../support/prometheus.ts";

const consul = `${programFolder("consul")}/bin/consul`;
const token = "test-token";

/** Starts a Consul server that requires the token. */
async function startConsul() {
  const [http, rpc, serf] = await freePorts(3);
  const config = {
    disable_update_check: true,
    primary_datacenter: "dc1",
    ports: { http, server: rpc, serf_lan: serf, serf_wan: -1, dns: -1, grpc: -1 },
    acl: { enabled: true, default_policy: "deny", tokens: { master: token, agent: token } },
  };
  const cwd = await folderWith({ "consul.json": config });
  const command = 'exec "$0" agent -dev -bind 127.0.0.1 -config-file consul.json >&2';
  const { program } = await Program.start("sh", ["-c", command, consul], { cwd, until: /Synced node info/ });
  const stop = () => program[Symbol.asyncDispose]();
  onTestFinished(stop);
  const server = `127.0.0.1:${http}`;
  const put = (action: string, body: object) =>
    until(`Consul to ${action}`, async () => {
      const request = { method: "PUT", headers: { "x-consul-token": token }, body: JSON.stringify(body) };
      return (await (await fetch(`http://${server}/v1/catalog/${action}`, request)).text()).trim() === "true";
    });
  const register = (node: number, service: object, checks: object[] = []) =>
    put("register", {
      Node: `node-${node}`,
      Address: `127.0.0.${node}`,
      NodeMeta: { "rack-id": String(node) },
      TaggedAddresses: { wan: `127.0.1.${node}` },
      Service: service,
      Checks: checks,
    });
  return { server, put, register, stop };
}

describe.runIf(existsSync(consul))("a real Consul", () => {
  it.runIf(existsSync(programFolder("prometheus-discovery")))(
    "gives the same targets and labels as in Prometheus",
    async () => {
      const { server, register } = await startConsul();
      await register(2, { Service: "web", Port: 80, Tags: ["prod", "v1"], Meta: { "metrics-path": "/m" } });
      await register(3, { Service: "web", ID: "web-b", Address: "::1", Port: 81, Tags: ["prod"] }, [
        { Name: "disk", Status: "warning" },
      ]);
      await register(4, { Service: "my db", Port: 5_432 }, [
        { Name: "disk", Status: "warning" },
        { Name: "ping", Status: "critical" },
      ]);
      await register(5, { Service: "cache" }, [{ Name: "_node_maintenance", Status: "critical" }]);
      const entries = [
        {},
        { services: ["web", "missing"], tag_separator: ";", allow_stale: false },
        { tags: ["prod", "v1"], datacenter: "dc1" },
        { node_meta: { "rack-id": "4" }, server: `http://${server}` },
      ];
      await expectSameTargets(
        "consul",
        entries.map((entry) => ({ server, token, ...entry })),
        { program: "prometheus-discovery" },
      );
    },
  );

  it("has its changes followed, and its targets kept when it stops", async () => {
    const { server, register, put, stop } = await startConsul();
    const entry = { server, tags: ["prod"], health_filter: "Service.Port != 1", refresh_interval: "50ms" };
    expect((await discover("consul", entry)).status.error).toMatch(/HTTP 403: Permission denied/);
    const discovery = await discover("consul", entry, { env: { CONSUL_HTTP_TOKEN: token } });
    for (const port of [1, 2, 3]) await register(port, { Service: `s${port}`, Port: port, Tags: ["prod"] });
    await expect.poll(() => addressesOf(discovery)).toEqual(["127.0.0.2:2", "127.0.0.3:3"]);
    await put("deregister", { Node: "node-2" });
    await expect.poll(() => addressesOf(discovery)).toEqual(["127.0.0.3:3"]);
    await stop();
    await expect.poll(() => discovery.status.error).toMatch(/ECONNREFUSED/);
    expect(addressesOf(discovery)).toEqual(["127.0.0.3:3"]);
  });

  it("may have more services than it allows connections", async () => {
    const { server, register } = await startConsul();
    for (let port = 1; port <= 250; port++)
      await register(2, { Service: `s${port}`, Port: port, Tags: ["prod"] });
    expect((await discover("consul", { server, token, tags: ["prod"] })).status).toMatchObject({
      error: "",
      targetCount: 250,
    });
  });
});
