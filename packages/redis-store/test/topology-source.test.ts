import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../../tools/harness/free-port.ts";
import { RedisServer, removeFolder } from "../../../tools/harness/redis/redis-server.ts";
import { until } from "../../../tools/harness/until.ts";
import { resolveServersOptions } from "../src/options.ts";
import { SentinelWatch } from "../src/servers/administration.ts";
import { openServers } from "../src/servers/redis-servers.ts";
import { createTopologySource, type TopologySource } from "../src/servers/topology-source.ts";
import type { ServerAddress } from "../src/wire/link.ts";
import { type Answer, bulk, startScripted } from "./support/scripted-server.ts";
import { admin, persist, textOf } from "./support/servers.ts";

/** A fake node's view of its cluster. */
interface View {
  readonly state: "ok" | "fail";
  readonly epoch: number;
  /** The reply to CLUSTER NODES. */
  readonly nodes: () => string;
  /** The node delays its replies until this resolves. */
  readonly after?: Promise<void>;
  /** Called when the client closes the connection. */
  readonly left?: () => void;
}

function startNode({ state, epoch, nodes, after, left }: View): Promise<ServerAddress> {
  return startScripted(([name = "", part = ""], socket) => {
    if (name.toLowerCase() === "info") return bulk("redis_version:7.0.15\r\nredis_mode:cluster\r\n");
    if (name.toLowerCase() !== "cluster") return "+OK\r\n";
    if (part === "INFO") return bulk(`cluster_state:${state}\r\ncluster_current_epoch:${epoch}\r\n`);
    if (part === "SLOTS") return "*0\r\n";
    if (left !== undefined) socket.once("close", left);
    if (after === undefined) return bulk(nodes());
    void after.then(() => socket.write(bulk(nodes())));
    return undefined;
  });
}

function sourceFrom(seeds: readonly ServerAddress[]): TopologySource {
  const cluster = seeds.map(({ host, port }) => `${host}:${port}`);
  const source = createTopologySource(resolveServersOptions({ cluster }), () => {});
  onTestFinished(() => source.close());
  return source;
}

test("a node that is cut off from the others and answers first does not hide who is primary now", async () => {
  const view = (state: View["state"], epoch: number, port: number): View => ({
    state,
    epoch,
    nodes: () => `id${port} 127.0.0.1:${port}@1 master - 0 0 1 connected 0-16383\n`,
  });
  // A replica that keeps losing elections keeps raising its epoch.
  for (const epoch of [6, 8]) {
    const { promise: after, resolve: left } = Promise.withResolvers<void>();
    const cutOff = await startNode({ ...view("fail", epoch, 7001), left });
    const whole = await startNode({ ...view("ok", 7, 7002), after });
    const { shards } = await sourceFrom([cutOff, whole]).discover();
    expect(shards).toMatchObject([{ primary: { port: 7002 } }]);
  }
});

test("when all nodes that were known are gone, those that are configured are asked again", async () => {
  // As after all of a large cluster have been started again at other addresses: nothing listens on these ports.
  const nodes = Array.from(
    { length: 20 },
    (_, i) => `id${i} 127.0.0.1:${i + 1}@1 master - 0 0 1 connected ${i}`,
  );
  const seed = await startNode({ state: "ok", epoch: 1, nodes: () => nodes.join("\n") });
  const source = sourceFrom([seed]);
  expect((await source.discover()).shards).toHaveLength(20);
  expect((await source.discover()).shards).toHaveLength(20);
});

test("nodes of a cluster that are to be called by name are: their addresses may be others' to use", async () => {
  const folder = mkdtempSync(path.join(tmpdir(), "mon-redis-names-"));
  const [port, busPort] = await freePorts(2);
  const node = new RedisServer({
    kind: "server",
    folder,
    port: port!,
    directives: {
      "cluster-enabled": "yes",
      "cluster-port": busPort!,
      "cluster-announce-hostname": "localhost",
      "cluster-preferred-endpoint-type": "hostname",
      // As behind NAT: nothing answers there.
      "cluster-announce-ip": "192.0.2.1",
      save: '""',
    },
  });
  await node.start();
  onTestFinished(async () => {
    await node.stop();
    removeFolder(folder);
  });
  await admin(node, "CLUSTER", "ADDSLOTSRANGE", "0", "16383");
  await until("a whole cluster", async () =>
    textOf(await admin(node, "CLUSTER", "INFO")).includes("cluster_state:ok"),
  );
  const servers = await openServers({ cluster: [`127.0.0.1:${port}`], connectTimeoutMs: 1000 });
  onTestFinished(() => servers.close());
  expect(servers.primaries()).toMatchObject([{ name: `localhost:${port}` }]);
  await persist(servers, "a", ["SET x:{a} 1"]);
});

const subscribed = `*3\r\n${bulk("subscribe")}${bulk("+switch-master")}:1\r\n`;
const switched = `*3\r\n${bulk("message")}${bulk("+switch-master")}${bulk("mon 127.0.0.1 1 127.0.0.1 2")}`;

/** Subscribes to a sentinel until the test ends. Returns a function that counts the possible switches of the primary. */
function listen(address: ServerAddress): () => number {
  const options = resolveServersOptions({
    sentinels: [`127.0.0.1:${address.port}`],
    masterName: "mon",
    reconnectDelayMsMax: 50,
  });
  let heard = 0;
  const watch = new SentinelWatch([address], "mon", options, () => heard++);
  onTestFinished(() => watch.close());
  return () => heard;
}

test("a sentinel that hangs up while it is subscribed to again does not end the process, and is heard later", async () => {
  const rejections: unknown[] = [];
  const note = (reason: unknown): void => void rejections.push(reason);
  process.on("unhandledRejection", note);
  onTestFinished(() => void process.off("unhandledRejection", note));
  let subscriptions = 0;
  const answer: Answer = ([name], socket) => {
    if (name !== "subscribe") return "+OK\r\n";
    subscriptions++;
    if (subscriptions === 2) socket.destroy();
    if (subscriptions > 1) return subscribed + switched;
    // The first is cut after it was made.
    socket.end(subscribed);
    return undefined;
  };
  const heard = listen(await startScripted(answer));
  await until("a second subscription", () => subscriptions === 2);
  // By the first subscription, the third, and the message after that.
  await until("its end to be known", () => rejections.length > 0 || heard() === 3);
  expect(rejections).toEqual([]);
});

test("a sentinel that is away when servers are opened is heard once it is back", async () => {
  let greetings = 0;
  const answer: Answer = ([name], socket) => {
    if (name === "subscribe") return subscribed + switched;
    greetings++;
    if (greetings === 1) socket.destroy();
    return "+OK\r\n";
  };
  const heard = listen(await startScripted(answer));
  await until("a subscription and a message", () => heard() === 2);
});
