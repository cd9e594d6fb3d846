import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { expect, test } from "vitest";
import { VirtualClock } from "../../../tools/harness/virtual-clock.ts";
import { type ClientOptions, createClient, type MonClient } from "../src/index.ts";
import { TestBroker } from "./broker.ts";
import { FrozenWay } from "./frozen-way.ts";

/** A random source with which brokers are tried in their configured order. */
const inOrder = { next: () => 1 - Number.EPSILON };

/** Every other time limit is longer than a test may take. */
function clientOf(brokers: readonly string[], options: Partial<ClientOptions> = {}): MonClient {
  const slow = { ackTimeoutMs: 600_000, connectTimeoutMs: 600_000, pingIntervalMs: 600_000 };
  return createClient(
    { brokers, ...slow, silenceTimeoutMs: 200, backoffMsMin: 1, ...options },
    { random: inOrder },
  );
}

function report(client: MonClient, hostId: string): void {
  client.report({ hostId, samples: [{ name: "m", value: 1 }] });
}

test("a broker that stands still with its connection open is left for one that answers, with what it had", async () => {
  await using broker = await TestBroker.start();
  await using other = await TestBroker.start();
  await using way = await FrozenWay.to(broker);
  await using client = clientOf([way.url, other.url]);
  client.start();
  report(client, "before");
  await client.flush();
  way.freeze();
  report(client, "after");
  const [{ error }] = await once(client, "disconnected");
  expect(error).toMatchObject({ code: "CLIENT_PING_TIMEOUT", broker: way.url });
  await client.flush();
  expect(broker.hostIds).toEqual(["before"]);
  expect(other.hostIds).toEqual(["after"]);
});

test("a broker that takes the connection and says nothing holds nothing up", async () => {
  await using broker = await TestBroker.start();
  await using other = await TestBroker.start();
  await using way = await FrozenWay.to(broker);
  way.freeze();
  await using client = clientOf([way.url, other.url]);
  client.start();
  report(client, "a");
  await client.flush();
  expect(other.hostIds).toEqual(["a"]);
});

test("a silent broker is not left while no other answers", async () => {
  await using broker = await TestBroker.start();
  await using other = await TestBroker.start();
  await using way = await FrozenWay.to(broker);
  await using otherWay = await FrozenWay.to(other);
  // Long enough for a busy machine to answer pings once the broker goes on.
  await using client = clientOf([way.url, otherWay.url], { silenceTimeoutMs: 500 });
  client.start();
  await once(client, "connected");
  const tried = new Promise<void>((resolve) => {
    other.behaviour.session = resolve;
  });
  way.freeze();
  report(client, "a");
  otherWay.freeze();
  await tried;
  way.thaw();
  await client.flush();
  expect(broker.hostIds).toEqual(["a"]);
  expect(broker.connections).toBe(1);
});

test("a slow probe keeps its connection until the client stops", async () => {
  await using broker = await TestBroker.start();
  await using other = await TestBroker.start();
  await using way = await FrozenWay.to(broker);
  const sockets: Socket[] = [];
  await using slow = createServer((socket) => sockets.push(socket.on("error", () => {}).resume()));
  await once(slow.listen(0, "127.0.0.1"), "listening");
  way.freeze();
  await using client = clientOf([
    way.url,
    `http://127.0.0.1:${(slow.address() as AddressInfo).port}`,
    other.url,
  ]);
  client.start();
  await once(client, "connected");
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false]);
});

test("a broker that is slow to store reports, and answers pings, is not left", async () => {
  const stored = Promise.withResolvers<{ reportsStored: number }>();
  await using broker = await TestBroker.start({ outcome: () => stored.promise });
  await using other = await TestBroker.start();
  const clock = new VirtualClock();
  const silenceTimeoutMs = 800;
  await using client = createClient(
    { brokers: [broker.url, other.url], silenceTimeoutMs },
    { clock, random: inOrder },
  );
  client.start();
  await once(client, "connected");
  report(client, "a");
  await broker.until(() => broker.requests.length === 1);
  for (let pings = 1; pings <= 5; pings++) {
    clock.advanceSync(silenceTimeoutMs / 2);
    await broker.until(() => broker.pings === pings);
    // The response to this call arrives after the ping's.
    await client.register({ hostId: "a", agentName: "test", agentVersion: "1.0.0" });
  }
  stored.resolve({ reportsStored: 1 });
  await client.flush();
  expect(other.connections).toBe(0);
  expect(broker.connections).toBe(1);
});
