import { once } from "node:events";
import { Agent, get, request as httpRequest } from "node:http";
import { constants } from "node:http2";
import { json } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { Code } from "@connectrpc/connect";
import { PushRequestSchema, type PushResponse, PushResponseSchema } from "@mon/proto";
import { HealthCheckResponse_ServingStatus as ServingStatus } from "@mon/proto/grpc";
import { describe, expect, it } from "vitest";
import { AsyncQueue } from "../../../tools/harness/async-queue.ts";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { envelope, RawConnection } from "../../../tools/harness/raw-call.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { Ledger } from "./support/ledger.ts";
import { readLedger, reportOf } from "./support/reports.ts";
import { Writer } from "./support/writer.ts";

const timeout = 300_000;
const pushPath = "/mon.v1.MonitorService/Push";
/** A drain timeout longer than the test's, so that a stop that waits for it fails the test. */
const patient = ["--set", "shutdown.drainTimeoutMs=10m"];
const heldStore = new URL("./support/held-store.ts", import.meta.url).href;

describe("a broker that is asked to stop", { timeout }, () => {
  it("answers what it has taken, exits with 0 within 10 s, and has all of it after a restart (D6, R33)", async () => {
    await using directory = await TempDirectory.create();
    const dataDir = `${directory.path}/data`;
    const startMs = Date.now() - 3_600_000;
    const ledger = new Ledger();
    {
      await using broker = await BrokerProcess.start({ dataDir });
      await new Writer(ledger, startMs).write(broker, 2_000, async () => {
        // The broker would exit with 70 if `shutdown.drainTimeoutMs` elapsed.
        expect(await broker.stop()).toEqual({ code: 0, signal: null });
      });
      expect(broker.stdout).toContain('"msg":"stopped"');
    }
    await using broker = await BrokerProcess.start({ dataDir });
    const readings = await readLedger(broker.query, startMs);
    expect(ledger.check(readings)).toEqual({ lost: 0, wrong: 0, duplicates: 0, phantoms: 0 });
    // Every stored report was also acknowledged.
    expect(readings).toHaveLength(ledger.acked);
  });

  it("stores what every call brings that was begun, in a cluster, and cuts none off (D6, R33)", async () => {
    await using cluster = await BrokerCluster.start(["a", "b", "c"]);
    await cluster.settled(["a", "b", "c"]);
    const stopping = cluster.broker("c");
    const enough = Promise.withResolvers<void>();
    const failures: unknown[] = [];
    let stored = 0;
    const refusals: string[] = [];
    const noteUnstored = (outcome: PushResponse["outcome"]): void => {
      const refusal = outcome?.refusals?.[0];
      if (refusal === undefined) failures.push(outcome);
      else refusals.push(refusal.message);
    };
    const push = async (connection: RawConnection): Promise<void> => {
      while (!connection.session.closed) {
        const report = reportOf(`web-${stored % 20}`, Date.now() - stored, [{ name: "up", value: 1 }]);
        const request = create(PushRequestSchema, { reports: [report] });
        const bytes = envelope(toBinary(PushRequestSchema, request));
        const answer = await connection.post(pushPath, "application/grpc+proto", bytes);
        // A stream that crossed the broker's GOAWAY is refused, and was never processed.
        if (answer.resetCode === constants.NGHTTP2_REFUSED_STREAM) return;
        const { outcome } = fromBinary(PushResponseSchema, answer.body.subarray(5));
        if (outcome?.copies !== 2) noteUnstored(outcome);
        else if (++stored === 500) enough.resolve();
      }
    };
    const pushJson = async (agent: Agent, lane: number): Promise<void> => {
      for (let value = 0; ; value++) {
        const report = {
          hostId: `db-${lane}`,
          timestampMs: Date.now() - value,
          samples: [{ name: "up", value }],
        };
        const call = httpRequest(stopping.httpUrl + pushPath, {
          method: "POST",
          headers: { "content-type": "application/json" },
          agent,
        }).end(JSON.stringify({ reports: [report] }));
        const [answer] = await once(call, "response").catch((error: NodeJS.ErrnoException) => {
          // A new connection is refused once the port is closed, or reset if it was still in the kernel's backlog. The broker
          // has not seen its request. A connection that the broker has answered on must not fail.
          const wasNotAccepted = !call.reusedSocket && /^ECONN(REFUSED|RESET)$/.test(error.code ?? "");
          if (!wasNotAccepted) failures.push(error);
          return [];
        });
        if (answer === undefined) return;
        const { outcome } = (await json(answer)) as Partial<PushResponse>;
        if (outcome?.copies !== 2) noteUnstored(outcome);
      }
    };
    // Each lane has one connection. `fetch` opens further ones at any time, and does not tell which one has failed.
    const agents = [1, 2, 3, 4].map(() => new Agent({ keepAlive: true, maxSockets: 1 }));
    for (const agent of agents) {
      const [answer] = await once(get(`${stopping.httpUrl}/healthz`, { agent }), "response");
      await once(answer.resume(), "end");
    }
    const connections = await Promise.all([1, 2, 3, 4].map(() => RawConnection.open(stopping.grpcUrl)));
    const calls = Promise.all([
      ...connections.flatMap((each) => [push(each), push(each), push(each)]),
      ...agents.map(pushJson),
    ]);
    await enough.promise;
    expect(await stopping.stop(), stopping.stdout + stopping.stderr).toEqual({ code: 0, signal: null });
    await calls;
    expect(failures).toEqual([]);
    // A busy machine may stall any broker. One that stops takes no copies itself, so it then rightly tells its callers to send again.
    if (!stopping.stdout.includes('"to":"suspect"'))
      expect(refusals.filter((message) => !message.includes("process stalled"))).toEqual([]);
    expect(stopping.stdout).not.toContain("cutting off");
  });

  it("says so to health checks while it drains, and takes no more reports (D6)", async () => {
    await using broker = await BrokerProcess.start({ preload: [heldStore], args: patient });
    const health = broker.health.watch({})[Symbol.asyncIterator]();
    expect((await health.next()).value).toMatchObject({ status: ServingStatus.SERVING });
    const requests = new AsyncQueue<{ sequence: number; reports: ReturnType<typeof reportOf>[] }>();
    const outcomes = broker.monitor.report(requests)[Symbol.asyncIterator]();
    requests.push({ sequence: 1, reports: [reportOf("web-1", Date.now(), [{ name: "up", value: 1 }])] });
    const outcome = outcomes.next();
    await inFlight(broker);

    broker.signal("SIGTERM");
    await broker.logged("stopping");
    expect((await health.next()).value).toMatchObject({ status: ServingStatus.NOT_SERVING });
    expect(await broker.health.check({})).toMatchObject({ status: ServingStatus.NOT_SERVING });
    await expect(broker.monitor.push({ reports: [] })).rejects.toMatchObject({ code: Code.Unavailable });
    const ready = await fetch(`${broker.httpUrl}/readyz`);
    expect([ready.status, await ready.text()]).toEqual([503, "draining\nstopping\n"]);
    expect((await fetch(`${broker.httpUrl}/healthz`)).status).toBe(200);

    broker.signal("SIGUSR2");
    expect((await outcome).value).toMatchObject({ sequence: 1, outcome: { reportsStored: 1 } });
    await expect(outcomes.next()).rejects.toMatchObject({ code: Code.Unavailable });
    await expect(health.next()).rejects.toMatchObject({ code: Code.Unavailable });
    expect(await broker.exited).toEqual({ code: 0, signal: null });
    requests.end();
  });

  it("exits at once at a second signal", async () => {
    await using broker = await BrokerProcess.start({ preload: [heldStore], args: patient });
    await using connection = await RawConnection.open(broker.grpcUrl);
    const request = create(PushRequestSchema, {
      reports: [reportOf("web-1", Date.now(), [{ name: "up", value: 1 }])],
    });
    const push = connection.post(
      pushPath,
      "application/grpc+proto",
      envelope(toBinary(PushRequestSchema, request)),
    );
    await inFlight(broker);
    broker.signal("SIGTERM");
    await broker.logged("stopping");
    broker.signal("SIGTERM");
    expect(await broker.exited).toEqual({ code: 70, signal: null });
    expect(broker.stdout).not.toContain('"msg":"stopped"');
    // The call was cut off without an outcome, so nothing was acknowledged.
    expect((await push).code).toBeUndefined();
  });

  it("waits for no idle connection, watch or stream", async () => {
    await using broker = await BrokerProcess.start({ args: patient });
    const agent = new Agent({ keepAlive: true });
    const [idle] = await once(get(`${broker.httpUrl}/healthz`, { agent }), "response");
    idle.resume();
    await once(idle, "end");
    const health = broker.health.watch({})[Symbol.asyncIterator]();
    await health.next();
    const watch = broker.query.watch({})[Symbol.asyncIterator]();
    const sighting = watch.next();
    const requests = new AsyncQueue<{ sequence: number; reports: ReturnType<typeof reportOf>[] }>();
    const outcomes = broker.monitor.report(requests)[Symbol.asyncIterator]();
    let sequence = 0;
    // A watch becomes active shortly after it is requested, so report until it delivers something.
    const seen = sighting.then(() => true);
    do {
      const report = reportOf("web-1", Date.now() - ++sequence, [{ name: "up", value: 1 }]);
      requests.push({ sequence, reports: [report] });
      await outcomes.next();
    } while (!(await Promise.race([seen, nextTurn(false)])));

    const ended = Promise.all(
      [lastOf(watch), lastOf(outcomes)].map((last) =>
        expect(last).rejects.toMatchObject({ code: Code.Unavailable }),
      ),
    );
    expect(await broker.stop()).toEqual({ code: 0, signal: null });
    await ended;
    agent.destroy();
    requests.end();
  });
});

/** Reads an iteration to its end. */
async function lastOf(iterator: AsyncIterator<unknown>): Promise<void> {
  while (!(await iterator.next()).done);
}

/** Resolves when the broker has a write in flight to its store. */
async function inFlight(broker: BrokerProcess): Promise<void> {
  while ((await broker.admin.status({})).intake!.bytesInFlight === 0n);
}
