import { once } from "node:events";
import { create } from "@bufbuild/protobuf";
import { createRing } from "@mon/hashring";
import { OutcomeSchema } from "@mon/proto";
import { expect, onTestFinished, test } from "vitest";
import { systemClock } from "../src/clock.ts";
import { type ClientOptions, createClient, type MonClientEvents } from "../src/index.ts";
import { defaults } from "../src/options.ts";
import { directOwners } from "../src/owner-plan.ts";
import { type Batch, type ReportLane, ReportSession } from "../src/session.ts";
import { TestBroker } from "./broker.ts";

const nodeIds = ["a", "b", "c"];
const parameters = { vnodes: 150, hash: "crc32-fmix32", seed: 0, replicationFactor: 2, shardByHost: true };
const hostIds = Array.from({ length: 90 }, (_, i) => `web-${i}`);

function ownerOf(hostId: string, ids = nodeIds): string {
  return createRing({ members: ids.map((id) => ({ id })), parameters }).ownerOf(hostId, 0)!;
}

const owners = new Map(hostIds.map((hostId) => [hostId, ownerOf(hostId)]));
const hostsOf = (...ids: string[]): string[] => hostIds.filter((hostId) => ids.includes(owners.get(hostId)!));

/** Starts three brokers, and a client whose main connection goes to the first. */
async function start(options: Partial<ClientOptions> = {}, advertisedOfFirst?: string) {
  const brokers = await Promise.all(nodeIds.map(() => TestBroker.start()));
  const [a, b, c] = brokers as [TestBroker, TestBroker, TestBroker];
  const cluster = { epoch: 1n, ids: nodeIds, addresses: brokers.map(({ port }) => `127.0.0.1:${port}`) };
  cluster.addresses[0] = advertisedOfFirst ?? cluster.addresses[0]!;
  for (const broker of brokers) {
    broker.behaviour.register = () => ({
      clusterId: "one",
      heartbeatIntervalMs: 3_600_000,
      ring: {
        ring: {
          epoch: cluster.epoch,
          members: cluster.ids.map((nodeId) => ({ nodeId, weight: 1 })),
          parameters: { ...parameters, shardBucketMs: 3_600_000n },
        },
        agentAddresses: cluster.addresses,
      },
    });
  }
  const urls = brokers.map(({ url }) => url);
  const time = { skippedMs: 0 };
  const clock = { now: () => Date.now() + time.skippedMs, setTimeout: systemClock.setTimeout };
  const patient = { silenceTimeoutMs: 600_000, ackTimeoutMs: 600_000, connectTimeoutMs: 600_000 };
  const client = createClient({ brokers: [a.url], ...patient, ...options }, { clock });
  onTestFinished(async () => {
    await client.stop();
    await Promise.all(brokers.map((broker) => broker.kill()));
  });
  const routes = new Map<string, MonClientEvents["route"][0]>();
  client.on("route", (change) => routes.set(change.broker, change));
  client.start();
  await client.register({ hostId: "agent", agentName: "test", agentVersion: "1.0.0" });
  const report = (timestampMs: number): void => {
    for (const hostId of hostIds)
      client.report({ hostId, timestampMs, scraped: true, samples: [{ name: "up", value: 1 }] });
  };
  return {
    a,
    b,
    c,
    cluster,
    time,
    client,
    routes,
    report,
    async scrape(timestampMs: number): Promise<void> {
      report(timestampMs);
      await client.flush();
    },
    async untilRoute(broker: TestBroker, isDirect: boolean): Promise<void> {
      const url = urls[brokers.indexOf(broker)]!;
      while (routes.get(url)?.isDirect !== isDirect) await once(client, "route");
    },
  };
}

function receivedBy(broker: TestBroker, timestampMs: number): string[] {
  return broker.requests
    .flatMap(({ reports }) => reports)
    .filter((report) => report.timestampMs === BigInt(timestampMs))
    .map(({ hostId }) => hostId);
}

test("scraped reports go to their owners, and follow a change of the ring", async () => {
  const { a, b, c, cluster, time, scrape, untilRoute } = await start();
  await scrape(1);
  await Promise.all([untilRoute(b, true), untilRoute(c, true)]);
  await scrape(2);
  expect([a, b, c].map((broker) => receivedBy(broker, 2))).toEqual(nodeIds.map((id) => hostsOf(id)));

  Object.assign(cluster, { epoch: 2n, ids: ["a", "b"] });
  time.skippedMs += 60_000;
  await scrape(3);
  await untilRoute(c, false);
  await scrape(4);
  expect(receivedBy(c, 4)).toEqual([]);
  expect(receivedBy(b, 4)).toEqual(hostIds.filter((hostId) => ownerOf(hostId, ["a", "b"]) === "b"));
});

test("the reports of an owner that dies go through the main connection, in their order", async () => {
  const { a, b, client, report, scrape, untilRoute } = await start();
  await scrape(1);
  await untilRoute(b, true);
  b.behaviour.outcome = () => undefined;
  report(2);
  report(3);
  await b.until(() => receivedBy(b, 2).length > 0);
  await b.kill();
  await scrape(4);
  for (const hostId of hostsOf("b")) {
    const reports = a.requests.flatMap((request) => request.reports).filter((one) => one.hostId === hostId);
    expect(reports.map(({ timestampMs }) => timestampMs)).toEqual([1n, 2n, 3n, 4n]);
  }
  expect(client.ledger.reports).toMatchObject({ sent: 360, acked: 360 });
});

test("an owner gets no reports if its address is unreachable, or leads to another cluster", async () => {
  const { a, b, c, routes, scrape, untilRoute } = await start();
  await b.kill();
  c.behaviour.register = () => ({ clusterId: "another" });
  await scrape(1);
  await Promise.all([untilRoute(b, false), untilRoute(c, false)]);
  await scrape(2);
  expect(receivedBy(a, 2)).toEqual(hostIds);
  expect(c.requests).toEqual([]);
  expect(routes.get(c.url)?.error?.message).toBe(`${c.url} is not a member of the cluster`);
});

test.each([
  ["with preferOwner off", { preferOwner: false }, undefined],
  ["that has reached no advertised address", {}, "127.0.0.1:1"],
])("a client %s keeps one connection", async (_, options, advertised) => {
  const { a, b, c, scrape } = await start(options, advertised);
  await scrape(1);
  await scrape(2);
  expect(receivedBy(a, 2)).toEqual(hostIds);
  expect(b.connections + c.connections).toBe(0);
});

test.each<[Record<string, number>, string[]]>([
  [{ main: 8, b: 8, c: 9 }, ["b", "c"]],
  [{ main: 8, b: 7, c: 9 }, ["c"]],
  [{ main: 1, b: 9, c: 8 }, ["b"]],
  [{ main: 4, b: 4, c: 8 }, ["c"]],
  [{ b: 100 }, []],
])("no connection carries only a few of the hosts %j", (counts, direct) => {
  const all = Object.entries(counts).flatMap(([owner, count]) => Array<string>(count).fill(owner));
  expect([...directOwners(all, "main")].sort()).toEqual(direct);
});

function sessionOf(bufferReportsMax: number) {
  const session = new ReportSession({ ...defaults, bufferReportsMax });
  const push = (id: number, hostId: string, lane?: ReportLane): unknown =>
    session.push({ bytes: Uint8Array.of(id), samples: 1 }, 0, undefined, { hostId, lane });
  return { session, push, lane: session.openLane() };
}

const idsOf = (batch: Batch | undefined): unknown => batch?.reports.map(({ bytes }) => bytes[0]);

test("a host changes its lane only when it has no report in the buffer", () => {
  const { session, push, lane } = sessionOf(10);
  push(1, "x");
  push(2, "x", lane);
  push(3, "y", lane);
  const batch = session.next(0)!;
  expect([idsOf(batch), idsOf(session.next(0, lane))]).toEqual([[1, 2], [3]]);
  session.settle(batch.sequence, create(OutcomeSchema), 0);
  push(4, "x", lane);
  expect(idsOf(session.next(0, lane))).toEqual([4]);
});

test("lanes share one buffer, and a closed lane's refused reports are not lost", () => {
  const { session, push, lane } = sessionOf(3);
  push(1, "x", lane);
  push(2, "x", lane);
  const refusals = [{ reportIndex: 0 }, { reportIndex: 1 }];
  session.settle(session.next(0, lane)!.sequence, create(OutcomeSchema, { refusals }), 0, lane);
  push(3, "y");
  push(4, "x", lane);
  session.closeLane(lane);
  expect(idsOf(session.next(0))).toEqual([2, 3, 4]);
  expect(session.ledger.reports).toMatchObject({ sent: 4, dropped: 1, buffered: 3 });
});
