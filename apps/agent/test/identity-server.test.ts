import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BeaconReader, beaconKeyOf } from "@mon/hostmgr/hosts";
import { type BeaconReading, identityOf, judgeIdentity } from "@mon/hostmgr/internal";
import { MulticastSocket } from "@mon/hostmgr-node";
import { expect, test } from "vitest";
import { IdentityServer } from "../src/identity-server.ts";
import { AgentProcess } from "./agent-process.ts";
import { TestBroker } from "./broker.ts";

const identity = { version: "0.1.0", hostId: "web-1" };

async function open(): Promise<{ server: IdentityServer; port: number } & AsyncDisposable> {
  const server = new IdentityServer({ host: "127.0.0.1", port: 0 }, identity);
  const port = await server.open();
  return { server, port, [Symbol.asyncDispose]: () => server.close() };
}

test("it says who it is, in words that a broker's scan takes", async () => {
  await using agent = await open();
  const response = await fetch(`http://127.0.0.1:${agent.port}/identify`);
  expect(response.status).toBe(200);
  const said = identityOf(new Uint8Array(await response.arrayBuffer()));
  expect(said).toEqual({
    ...identity,
    agent: "mon-agent",
    clusterId: "",
    protocol: { min: 1, max: 1 },
  });
  expect(judgeIdentity(said!, { clusterId: "here" }).verdict).toBe("accepted");
  agent.server.clusterId = "elsewhere";
  const again = await fetch(`http://127.0.0.1:${agent.port}/identify`);
  expect(await again.json()).toMatchObject({ clusterId: "elsewhere" });
});

test.each([
  ["GET", "/"],
  ["GET", "/identify?x"],
  ["GET", "/identify/../etc/passwd"],
  ["POST", "/identify"],
])("%s %s is answered with 404 and nothing more", async (method, path) => {
  await using agent = await open();
  const socket = net.connect(agent.port, "127.0.0.1");
  let said = "";
  socket.setEncoding("utf8").on("data", (text: string) => {
    said += text;
  });
  socket.write(`${method} ${path} HTTP/1.1\r\nhost: x\r\n\r\n`);
  await once(socket, "close");
  expect(said).toMatch(/^HTTP\/1\.1 404 .*\r\n\r\n(0\r\n\r\n)?$/s);
});

test("who drips a question, or sends too long a one, is let go", async () => {
  await using agent = await open();
  const drip = net.connect(agent.port, "127.0.0.1");
  drip.on("error", () => {});
  drip.resume().write("GET /identify HTTP/1.1\r\n");
  const long = net.connect(agent.port, "127.0.0.1");
  long.on("error", () => {});
  long.resume().write(`GET /identify HTTP/1.1\r\nx: ${"y".repeat(8_192)}\r\n\r\n`);
  await Promise.all([once(drip, "close"), once(long, "close")]);
});

test("it closes while a request waits, and twice", async () => {
  const { server, port } = await open();
  const socket = net.connect(port, "127.0.0.1");
  socket.on("error", () => {});
  await once(socket, "connect");
  await Promise.all([server.close(), once(socket.resume(), "close")]);
  await server.close();
});

test("an agent with --listen can be found, and says whose it is once a broker told", {
  timeout: 30_000,
}, async () => {
  await using broker = await TestBroker.start();
  const args = [
    "--listen",
    "127.0.0.1:0",
    "--host-id",
    "web-9",
    "--interval",
    "100ms",
    "--include",
    "uptime",
  ];
  await using agent = new AgentProcess([...args, "--broker", broker.url]);
  await agent.logged("registered");
  const { port } = agent.log.find(({ msg }) => msg === "identity server listening") as unknown as {
    port: number;
  };
  const said = await (await fetch(`http://127.0.0.1:${port}/identify`)).json();
  expect(said).toMatchObject({ hostId: "web-9", clusterId: "cluster-1" });
  agent.signal("SIGTERM");
  expect(await agent.exit()).toBe(0);
});

test("a port that is in use ends the agent with 69, and says so", async () => {
  await using taken = await open();
  await using agent = new AgentProcess([
    "--listen",
    `127.0.0.1:${taken.port}`,
    "--broker",
    "http://127.0.0.1:1",
  ]);
  expect(await agent.exit()).toBe(69);
  expect(agent.stderr).toContain("EADDRINUSE");
});

test("an agent with --beacon-secret-file is heard by those with the secret, and says where to ask", {
  timeout: 30_000,
}, async () => {
  const directory = await mkdtemp(join(tmpdir(), "mon-agent-"));
  const secret = "what the group shares";
  await writeFile(join(directory, "secret"), `${secret}\n`);
  const reader = new BeaconReader(beaconKeyOf(secret));
  const heard = Promise.withResolvers<BeaconReading>();
  await using server = new MulticastSocket({
    port: 0,
    interfaces: ["127.0.0.1"],
    onPacket: (bytes) => heard.resolve(reader.read(bytes, Date.now())),
    onFault: (error) => heard.reject(error),
  });
  const group = `239.255.77.79:${await server.start()}`;
  const beacons = ["--beacon-secret-file", join(directory, "secret"), "--beacon-group", group];
  const args = ["--listen", "127.0.0.1:0", "--host-id", "web-9", "--include", "uptime", ...beacons];
  await using agent = new AgentProcess([...args, "--broker", "http://127.0.0.1:1"]);
  const reading = await heard.promise;
  const { port } = agent.log.find(({ msg }) => msg === "identity server listening") as unknown as {
    port: number;
  };
  expect(reading).toMatchObject({ is: "beacon", beacon: { role: "agent", id: "web-9", port } });
  await rm(directory, { recursive: true });
});
