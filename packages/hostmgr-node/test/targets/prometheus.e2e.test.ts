import { randomInt } from "node:crypto";
import { describe, it } from "vitest";
import { sampleZone, serveDns } from "../../../../tools/harness/dns-server.ts";
import { folderWith, sendJson } from "../support/discovery.ts";
import { mockDocker } from "../support/docker-mock.ts";
import { expectSameTargets } from "../support/prometheus.ts";
import { httpServer } from "../support/servers.ts";

const program = "promtool";
const groups = [
  {
    targets: ["127.0.0.1:9100", "[::1]:9100", "localhost"],
    labels: { env: "ünï", __param_module: "x", none: null },
  },
  { Targets: ["https://localhost/health?a=b"], labels: null },
  {},
];

describe("finds the same targets and labels as Prometheus", () => {
  it("in files", async () => {
    const folder = await folderWith({
      "a.json": groups,
      ".hidden.json": groups,
      "a.json.bak": groups,
      "1.yml":
        "- targets: [127.0.0.2:1]\n  labels: &l { version: 1.10, on: yes, id: 007 }\n- { targets: [127.0.0.3], labels: { <<: *l, x: ~ } }",
      "2.yml": "# No targets yet.",
      "a+(b).YAML": groups.slice(0, 1),
    });
    const patterns = [["*.json", "a.json"], ["[0-9].yml", "missing/*.yml"], ["?+(b).YAML"]];
    await expectSameTargets(
      "file",
      patterns.map((names) => ({ files: names.map((name) => `${folder}/${name}`) })),
      { program },
    );
  });

  it("over HTTP", async () => {
    await using server = await httpServer(({ url, headers }, response) => {
      const labels = {
        url,
        authorization: headers.authorization,
        interval: headers["x-prometheus-refresh-interval-seconds"],
      };
      sendJson(response, [...groups, { targets: ["127.0.0.9"], labels }]);
    });
    const url = `http://127.0.0.1:${server.port}`;
    const entries = [
      { url },
      {
        url: `${url}/sd/?a=b%20c`,
        refresh_interval: "90500ms",
        basic_auth: { username: "u", password: "p" },
      },
      { url: `${url}/proxied`, proxy_url: url, bearer_token: "t" },
    ];
    await expectSameTargets("http", entries, { program });
  });

  it.runIf(process.platform === "linux" && process.getuid?.() === 0)("in DNS", async () => {
    const address = `127.${randomInt(1, 255)}.${randomInt(1, 255)}.53`;
    await serveDns(sampleZone(), address, 53);
    const folder = await folderWith({ "resolv.conf": `nameserver ${address}\nsearch other.test mon.test\n` });
    const entries = [
      { names: ["_web._tcp.mon.test.", "_web._tcp", "missing"] },
      ...["A", "aaaa", "MX"].map((type) => ({ type, port: 9_100, names: ["web", "db.mon.test"] })),
    ];
    await expectSameTargets("dns", entries, { program, resolvConfFile: `${folder}/resolv.conf` });
  });

  it("in a mock of Docker", async () => {
    // Prometheus 2.42 does not find containers that share the network of another.
    const entry = {
      host: await mockDocker(),
      filters: [{ name: "id", values: ["web", "worker", "exporter"] }],
    };
    await expectSameTargets("docker", [entry, { ...entry, port: 9_100, host_networking_host: "127.0.0.7" }], {
      program,
      newerLabels: /container_image/,
      newerSettings: { match_first_network: false },
    });
  });

  it("in a mock of Swarm", async () => {
    const host = await mockDocker();
    const entries = [
      ...["nodes", "services", "tasks"].map((role) => ({ host, role })),
      { host, role: "tasks", port: 9_100, filters: [{ name: "id", values: ["agent.1"] }] },
    ];
    await expectSameTargets("dockerswarm", entries, { program });
  });
});
