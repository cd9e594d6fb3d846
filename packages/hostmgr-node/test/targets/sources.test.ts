import { mkdir, rm, symlink } from "node:fs/promises";
import type { ServerResponse } from "node:http";
import { describe, expect, it } from "vitest";
import { sampleZone, serveDns } from "../../../../tools/harness/dns-server.ts";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { addressesOf, discover, folderWith, replaceFile, sendJson, targetsOf } from "../support/discovery.ts";
import { mockDocker } from "../support/docker-mock.ts";
import { httpServer } from "../support/servers.ts";

const often = { refresh_interval: "20ms" };
const listOf = (...targets: string[]) => [{ targets }];

describe("file discovery", () => {
  it("notices a new file before the next poll", async () => {
    const [folder, clock] = [await folderWith(), new VirtualClock(0)];
    const discovery = await discover("file", { files: [`${folder}/*.json`] }, { clock });
    await replaceFile(`${folder}/a.json`, listOf("127.0.0.1"));
    await expect.poll(() => clock.nextMs).toBe(200);
    await clock.advance(200);
    await expect
      .poll(() => targetsOf(discovery))
      .toEqual([{ __address__: "127.0.0.1", __meta_filepath: `${folder}/a.json` }]);
    await discovery.stop();
    expect(clock.timers).toBe(0);
  });

  it("keeps the targets of an invalid file, updates the others, and drops those of a deleted file", async () => {
    const folder = await folderWith({ "a.yml": listOf("127.0.0.1"), "b.yml": listOf("127.0.0.2") });
    const discovery = await discover("file", { files: [`${folder}/*.yml`] });
    await replaceFile(`${folder}/a.yml`, "- targets: [");
    await replaceFile(`${folder}/b.yml`, listOf("127.0.0.3"));
    await expect.poll(() => addressesOf(discovery)).toEqual(["127.0.0.1", "127.0.0.3"]);
    await expect.poll(() => discovery.status.error).toContain("a.yml: invalid YAML on line 1");
    await rm(`${folder}/a.yml`);
    await expect.poll(() => discovery.status).toMatchObject({ state: "up", targetCount: 1 });
  });

  it("follows a symlink in a folder that is created later", async () => {
    const folder = await folderWith({ real: listOf("127.0.0.1") });
    const discovery = await discover("file", { files: [`${folder}/later/a.json`], ...often });
    await mkdir(`${folder}/later`);
    await symlink("../real", `${folder}/later/a.json`);
    await expect.poll(() => addressesOf(discovery)).toEqual(["127.0.0.1"]);
    await replaceFile(`${folder}/real`, listOf("127.0.0.2"));
    await expect.poll(() => addressesOf(discovery)).toEqual(["127.0.0.2"]);
  });

  it.each([
    ["", "Unexpected end of JSON"],
    [{ targets: [] }, "expected the document to be a list, got a mapping"],
    [[null], "entry 1 is empty"],
    [[{ target: [] }], "entry 1 has the field target,"],
    [[{}, { targets: "127.0.0.1" }], "expected the targets of entry 2 to be a list, got a string"],
    [[{ labels: { port: 80 } }], "expected port to be a string, got a number"],
  ])("explains why %j is invalid", async (content, error) => {
    const discovery = await discover("file", {
      files: [`${await folderWith({ "a.json": content })}/a.json`],
    });
    expect(discovery.status.error).toContain(error);
  });
});

describe("HTTP discovery", () => {
  it.each<[string, (response: ServerResponse) => void]>([
    ["HTTP 401: <redacted> is wrong", (response) => response.writeHead(401).end("hunter2 is\nwrong")],
    ["expected the content type application/json", (response) => response.end("[]")],
    ["to be a list", (response) => sendJson(response, {})],
    ["socket hang up", (response) => response.destroy()],
  ])("keeps its targets, and shows no secret, after: %s", async (error, fail) => {
    let respond = (response: ServerResponse) => sendJson(response, listOf("127.0.0.1"));
    await using server = await httpServer((_, response) => respond(response));
    const discovery = await discover("http", {
      url: `http://u:hunter2@127.0.0.1:${server.port}/?token=hunter2`,
      ...often,
    });
    respond = fail;
    await expect.poll(() => discovery.status.error).toContain(error);
    expect(addressesOf(discovery)).toEqual(["127.0.0.1"]);
    expect(JSON.stringify([discovery.status, discovery.groups])).not.toContain("hunter2");
    respond = (response) => sendJson(response, []);
    await expect.poll(() => discovery.status).toMatchObject({ state: "up", targetCount: 0 });
    await discovery.stop();
    await server.allClosed();
  });

  it("gives up on a server that does not respond", async () => {
    const clock = new VirtualClock();
    await using server = await httpServer(() => clock.advanceSync(60_000));
    const discovery = await discover("http", { url: `http://127.0.0.1:${server.port}` }, { clock });
    expect(discovery.status.error).toMatch(/timed out after 60 s$/);
    await server.allClosed();
  });
});

describe("DNS discovery", () => {
  async function lookUp(entry: object, zone = sampleZone()) {
    const folder = await folderWith({
      conf: `nameserver 127.0.0.1:${await serveDns(zone)}\nsearch mon.test # comment\noptions ndots:5`,
    });
    return discover("dns", { port: 80, ...entry, ...often }, { resolvConfFile: `${folder}/conf` });
  }

  it("keeps the targets of a name whose lookup fails, but not of one that no longer exists", async () => {
    const zone = sampleZone();
    const discovery = await lookUp({ type: "A", names: ["web", "db"] }, zone);
    expect(discovery.status.targetCount).toBe(3);
    zone.set("db.mon.test", "SERVFAIL").delete("web.mon.test");
    await expect
      .poll(() => [addressesOf(discovery), discovery.status.error])
      .toEqual([["127.0.0.3:80"], "db: queryA ESERVFAIL db.mon.test"]);
  });

  it("tries the search domains first for a name with fewer dots than ndots", async () => {
    const discovery = await lookUp({ names: ["_web._tcp"] }, sampleZone().set("_web._tcp", []));
    expect(addressesOf(discovery)).toEqual(["a.localhost:9100", "b.localhost:9101"]);
  });

  it("does not wait for the timeout of another name", async () => {
    const discovery = await lookUp({ type: "A", names: ["silent", "db"] });
    expect([addressesOf(discovery), discovery.status.error]).toEqual([["127.0.0.3:80"], ""]);
  });

  it("finds name servers", async () => {
    expect(targetsOf(await lookUp({ type: "NS", names: ["web"] }))).toEqual([
      {
        __address__: "ns.localhost:80",
        __meta_dns_name: "web",
        __meta_dns_ns_record_target: "ns.localhost.",
      },
    ]);
  });
});

describe("Docker discovery", () => {
  it("uses the first network of a container, or of the container whose network it shares", async () => {
    const discovery = await discover("docker", { host: await mockDocker() });
    expect(
      targetsOf(discovery).map((target) => `${target.__meta_docker_container_name} ${target.__address__}`),
    ).toEqual([
      "/web 127.0.2.1:80",
      "/web 127.0.2.1:443",
      "/worker 127.0.2.2:80",
      "/exporter localhost",
      "/sidecar 127.0.2.2:80",
    ]);
    expect(targetsOf(discovery)[0]!.__meta_docker_container_image).toBe("nginx");
  });

  it("keeps the tasks of a swarm whose manager fails", async () => {
    let failure = "";
    const host = await mockDocker(() => failure);
    const discovery = await discover("dockerswarm", { host, role: "tasks", ...often });
    failure = "This node is not a swarm manager.";
    await expect.poll(() => discovery.status.error).toBe(`GET ${host}:/tasks: HTTP 503: ${failure}`);
    expect(addressesOf(discovery)).toEqual(["127.0.0.1:8080", "127.0.1.1:8080", "127.0.2.1:80"]);
  });
});

it("Consul discovery sends the settings of newer and enterprise servers", async () => {
  const requests: unknown[] = [];
  await using server = await httpServer(({ url = "", headers }, response) => {
    requests.push([url, headers.authorization]);
    sendJson(
      response,
      url.includes("catalog")
        ? { web: [], db: [] }
        : [{ Node: { Address: "127.0.0.1" }, Service: { Namespace: "n", Partition: "p" } }],
    );
  });
  const discovery = await discover("consul", {
    server: `127.0.0.1:${server.port}`,
    path_prefix: "/consul",
    datacenter: "d",
    namespace: "n",
    partition: "p",
    filter: "f",
    services: ["web"],
    allow_stale: false,
    username: "u",
    password: "p",
  });
  expect(requests).toEqual([
    ["/consul/v1/catalog/services?dc=d&ns=n&partition=p&filter=f", "Basic dTpw"],
    ["/consul/v1/health/service/web?dc=d&ns=n&partition=p", "Basic dTpw"],
  ]);
  expect(targetsOf(discovery)).toMatchObject([
    { __meta_consul_namespace: "n", __meta_consul_partition: "p", __meta_consul_tags: ",," },
  ]);
});
