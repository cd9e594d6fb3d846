import { MemberState, MonitorService } from "@mon/proto";
import { HealthCheckResponse_ServingStatus as ServingStatus } from "@mon/proto/grpc";
import { expect, it, vi } from "vitest";
import type { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

/** Allows for starting several Node processes on a busy machine. */
const timeout = 300_000;

const ready = { http: 200, all: ServingStatus.SERVING, reports: ServingStatus.SERVING, refusal: undefined };
const notReady = { http: 503, all: ServingStatus.NOT_SERVING, reports: ServingStatus.NOT_SERVING };

/** Returns a broker's health on both ports, and its response to a report. */
async function readiness(broker: BrokerProcess) {
  const { typeName } = MonitorService;
  const reports = [reportOf("web-1", Date.now(), [{ name: "up", value: 1 }])];
  const [{ outcome }, { status: http }, { status: all }, { status }] = await Promise.all([
    broker.monitor.push({ reports }),
    fetch(`${broker.httpUrl}/readyz`),
    broker.health.check({}),
    broker.health.check({ service: typeName }),
  ]);
  return { http, all, reports: status, refusal: outcome!.refusals[0]?.message };
}

it("a broker with a store of its own is ready when enough others answer to store reports, and says why not (D1)", {
  timeout,
}, async () => {
  await using cluster = await BrokerCluster.start(["a", "b", "c"]);
  await cluster.settled(["a", "b", "c"]);
  const a = cluster.broker("a");
  const watch = a.health.watch({})[Symbol.asyncIterator]();
  expect((await watch.next()).value).toMatchObject({ status: ServingStatus.SERVING });

  await Promise.all(["b", "c"].map((nodeId) => cluster.broker(nodeId).kill()));
  await vi.waitFor(async () => {
    expect(await readiness(a)).toEqual({ ...notReady, refusal: expect.any(String) });
  }, waiting);
  expect((await watch.next()).value).toMatchObject({ status: ServingStatus.NOT_SERVING });
  expect(await (await fetch(`${a.httpUrl}/readyz`)).text()).toContain("too few brokers answer");

  await cluster.restart("b");
  await vi.waitFor(async () => expect(await readiness(a)).toEqual(ready), waiting);
  expect((await watch.next()).value).toMatchObject({ status: ServingStatus.SERVING });
});

it("a broker that is removed exits, and says why", { timeout }, async () => {
  await using cluster = await BrokerCluster.start(["a", "b", "c"]);
  await cluster.settled(["a", "b", "c"]);
  const { admin } = cluster.broker("a");
  await admin.leave({ nodeId: "c" });
  await vi.waitFor(async () => {
    expect((await cluster.memberOf("c", "a"))?.state).toBe(MemberState.LEFT);
  }, waiting);
  await admin.remove({ nodeId: "c" });
  const removed = cluster.broker("c");
  expect(await removed.exited).toMatchObject({ code: 78 });
  expect(removed.stderr).toContain("c was removed from the cluster");
  expect(await readiness(cluster.broker("a"))).toEqual(ready);
});
