import { once } from "node:events";
import { createRing } from "@mon/hashring";
import { bucketStart } from "@mon/hashring/internal";
import { expect, test } from "vitest";
import { VirtualClock } from "../../../tools/harness/virtual-clock.ts";
import { systemClock } from "../src/clock.ts";
import { createClient, type MonClient } from "../src/index.ts";
import { Placement } from "../src/placement.ts";
import { TestBroker } from "./broker.ts";

const hourMs = 3_600_000;
const nodeIds = ["a", "b", "c"];
const parameters = {
  vnodes: 150,
  hash: "crc32-fmix32",
  seed: 0,
  shardBucketMs: hourMs,
  replicationFactor: 2,
};
const ring = createRing({ members: nodeIds.map((id) => ({ id })), parameters });

/** Returns a ring as a broker sends it. */
function told({ shardBucketMs = hourMs, hash = parameters.hash, addresses = nodeIds } = {}) {
  return {
    ring: {
      epoch: 3n,
      members: nodeIds.map((nodeId) => ({ nodeId, weight: 1, zone: "", share: 0 })),
      parameters: { ...parameters, hash, shardBucketMs: BigInt(shardBucketMs) },
    },
    agentAddresses: addresses,
  };
}

/** Returns a placement that has learned that ring. */
function placementOf(options: Parameters<typeof told>[0] = {}): Placement {
  const placement = new Placement();
  // Messages also have the names of their types, which do not matter here.
  placement.learn(told(options) as Parameters<Placement["learn"]>[0], "http:");
  return placement;
}

test("the place of a host is the owner of its bucket, as long as the bucket lasts", () => {
  const placement = placementOf();
  for (let i = 0; i < 100; i++) {
    const hostId = `web-${i}`;
    const place = placement.of(hostId, nowMs)!;
    expect(place.broker).toBe(`http://${ring.ownerOf(hostId, nowMs)}`);
    expect(nowMs + place.forMs).toBe(bucketStart(hostId, nowMs, hourMs) + hourMs);
  }
});

test("nothing is preferred without a ring, with one that cannot be read, or with a bucket for each instant", () => {
  expect(new Placement().of("web-1", 0)).toBeUndefined();
  expect(placementOf({ hash: "of-tomorrow" }).of("web-1", 0)).toBeUndefined();
  expect(placementOf({ shardBucketMs: 1 }).of("web-1", 0)).toBeUndefined();
  expect(placementOf({ addresses: ["", "", ""] }).of("web-1", 0)?.broker).toBeUndefined();
});

test("a broker that failed is no choice for ten minutes", () => {
  const placement = placementOf();
  const { broker } = placement.of("web-1", 0)!;
  placement.shun(broker!, 0);
  expect(placement.of("web-1", 599_999)?.broker).toBeUndefined();
  expect(placement.of("web-1", 600_000)?.broker).toBe(broker);
});

/** Starts three brokers that list each other as members. */
async function startBrokers({ shardBucketMs = hourMs } = {}): Promise<readonly TestBroker[]> {
  const brokers = await Promise.all(nodeIds.map(() => TestBroker.start()));
  const addresses = brokers.map(({ port }) => `127.0.0.1:${port}`);
  for (const [i, broker] of brokers.entries()) {
    broker.behaviour.register = () => ({
      brokerId: nodeIds[i]!,
      heartbeatIntervalMs: 3_600_000,
      brokerAddresses: addresses,
      ring: told({ addresses, shardBucketMs }),
    });
  }
  return brokers;
}

const hostIds = Array.from({ length: 30 }, (_, i) => `web-${i}`);
const nowMs = 1_700_000_123_456;

/** Resolves when a client is connected to a broker. */
async function untilAt(client: MonClient, url: string): Promise<void> {
  while (client.broker !== url) await once(client, "connected");
}

/** Registers agents of all hosts with the first broker, and reports. @returns the share of reports that missed their owner */
async function forwardedPart(preferOwner: boolean): Promise<number> {
  const brokers = await startBrokers();
  const clients: MonClient[] = [];
  try {
    for (const hostId of hostIds) {
      const client = createClient(
        { brokers: [brokers[0]!.url], backoffMsMin: 1, preferOwner },
        { clock: { now: () => nowMs, setTimeout: systemClock.setTimeout } },
      );
      clients.push(client);
      client.start();
      await client.register({ hostId, agentName: "test", agentVersion: "1.0.0" });
      if (preferOwner) await untilAt(client, brokers[nodeIds.indexOf(ring.ownerOf(hostId, nowMs)!)]!.url);
      client.report({ hostId, timestampMs: nowMs, samples: [{ name: "v", value: 1 }] });
      await client.flush();
    }
    const received = brokers.map((broker) => broker.hostIds);
    expect(received.flat().sort()).toEqual([...hostIds].sort());
    const foreign = received.flatMap((ids, i) =>
      ids.filter((hostId) => ring.ownerOf(hostId, nowMs) !== nodeIds[i]),
    );
    return foreign.length / hostIds.length;
  } finally {
    await Promise.all(clients.map((client) => client.stop()));
    await Promise.all(brokers.map((broker) => broker.kill()));
  }
}

test("reports come to their owners, where two in three would have to be sent on", async () => {
  expect(await forwardedPart(true)).toBe(0);
  const part = await forwardedPart(false);
  expect(part).toBeGreaterThan(0.5);
  expect(part).toBeLessThan(0.8);
});

test.each([
  ["the owner of its host", hourMs, 0],
  ["whom lots fall on, where each instant has another owner", 1, 2],
])("a client whose connection got old goes to %s", async (_, shardBucketMs, next) => {
  const brokers = await startBrokers({ shardBucketMs });
  const hostId = hostIds.find((id) => ring.ownerOf(id, nowMs) === "a")!;
  // This random source picks the last broker.
  const random = { next: () => 1 - Number.EPSILON };
  const clock = { now: () => nowMs, setTimeout: systemClock.setTimeout };
  await using client = createClient({ brokers: [brokers[0]!.url], backoffMsMin: 1 }, { clock, random });
  client.start();
  await client.register({ hostId, agentName: "test", agentVersion: "1.0.0" });
  brokers[0]!.goAway();
  expect(await once(client, "connected")).toEqual([{ broker: brokers[next]!.url }]);
  await Promise.all(brokers.map((broker) => broker.kill()));
});

test("a client moves on when its host's reports come to belong to another, and loses nothing", async () => {
  const brokers = await startBrokers();
  const clock = new VirtualClock();
  // Pick a host whose owner changes at the end of its bucket.
  const hostId = hostIds.find(
    (id) => ring.ownerOf(id, clock.now()) !== ring.ownerOf(id, clock.now() + hourMs),
  )!;
  const ownerUrl = (): string => brokers[nodeIds.indexOf(ring.ownerOf(hostId, clock.now())!)]!.url;
  // The clock jumps by an hour, and no other timeout may fire meanwhile.
  const patient = { pingIntervalMs: 86_400_000, ackTimeoutMs: 86_400_000 };
  await using client = createClient(
    { brokers: brokers.map(({ url }) => url), backoffMsMin: 1, ...patient },
    { clock },
  );
  client.on("disconnected", ({ retryMs = 0 }) => clock.advanceSync(retryMs));
  client.start();
  await client.register({ hostId, agentName: "test", agentVersion: "1.0.0" });
  await untilAt(client, ownerUrl());
  const first = client.broker;
  // On this connection, too.
  await client.register({ hostId, agentName: "test", agentVersion: "1.0.0" });
  client.report({ hostId, timestampMs: clock.now(), samples: [{ name: "v", value: 1 }] });
  clock.advanceSync(bucketStart(hostId, clock.now(), hourMs) + hourMs - clock.now());
  await untilAt(client, ownerUrl());
  expect(client.broker).not.toBe(first);
  await client.flush();
  expect(client.ledger.reports).toMatchObject({ sent: 1, acked: 1 });
  await Promise.all(brokers.map((broker) => broker.kill()));
});
