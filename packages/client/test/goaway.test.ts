import { constants } from "node:http2";
import { createClient as createCalls } from "@connectrpc/connect";
import { MonitorService } from "@mon/proto";
import { describe, expect, it } from "vitest";
import { VirtualClock } from "../../../tools/harness/virtual-clock.ts";
import { BrokerConnection } from "../src/connection.ts";
import { createClient } from "../src/index.ts";
import { resolveOptions } from "../src/options.ts";
import { TestBroker } from "./broker.ts";

const codes: [string, number][] = [
  ["in good order", constants.NGHTTP2_NO_ERROR],
  ["with an error", constants.NGHTTP2_INTERNAL_ERROR],
  ["because of too many pings", constants.NGHTTP2_ENHANCE_YOUR_CALM],
];

/**
 * The moments at which the first connection gets GOAWAY. Each function arranges it, and resolves when it was sent, if it can
 * tell.
 */
const moments: Record<string, (broker: TestBroker, go: () => void) => Promise<void> | undefined> = {
  "while it is made": ({ behaviour }, go) => {
    behaviour.session = go;
    return undefined;
  },
  "when its stream begins": async (broker, go) => {
    await broker.until(() => broker.streams > 0);
    go();
  },
  "when all is acknowledged": async (broker, go) => {
    const { outcome } = broker.behaviour;
    broker.behaviour.outcome = (request) => {
      setImmediate(go);
      return { reportsStored: request.reports.length };
    };
    await broker.until(() => broker.requests.length > 0);
    if (outcome !== undefined) broker.behaviour.outcome = outcome;
  },
  "with a batch that is not acknowledged": ({ behaviour }, go) => {
    behaviour.outcome = () => {
      delete behaviour.outcome;
      go();
      return undefined;
    };
    return undefined;
  },
};

/** Unhandled errors fail a Vitest run, so each test also shows that the process survives. */
describe.each(codes)("a connection that is told to go %s", (_, code) => {
  it.each(Object.keys(moments))("%s is replaced, and everything is acknowledged (R31)", async (moment) => {
    await using broker = await TestBroker.start();
    let told = false;
    const go = (): void => {
      if (told) return;
      told = true;
      broker.goAway(code);
    };
    const set = moments[moment]!(broker, go);
    await using client = createClient({
      brokers: [broker.url],
      backoffMsMin: 1,
      backoffMsMax: 20,
      stopTimeoutMs: 2_000,
    });
    client.start();
    const report = (hostId: string): void => {
      client.report({ hostId, timestampMs: 1_700_000_000_000, samples: [{ name: "m", value: 1 }] });
    };
    report("before");
    await set;
    // If the old connection acknowledges nothing, a batch can use the next connection only after the old one has ended.
    await broker.until(() => told);
    report("after");
    await broker.until(() => broker.connections > 1 && broker.hostIds.includes("after"));
    await client.flush();
    expect(client.ledger.reports).toMatchObject({ sent: 2, acked: 2, rejected: 0, dropped: 0 });
    expect(new Set(broker.hostIds)).toEqual(new Set(["before", "after"]));
  });
});

it("fails a call that a timer makes after a GOAWAY, as heartbeats do, and the process lives on", async () => {
  await using broker = await TestBroker.start();
  const told = Promise.withResolvers<void>();
  const deps = { clock: new VirtualClock(), signal: new AbortController().signal, onGoAway: told.resolve };
  const connection = await BrokerConnection.open(broker.url, resolveOptions({ brokers: [broker.url] }), deps);
  broker.goAway(constants.NGHTTP2_NO_ERROR);
  await told.promise;
  const calls = createCalls(MonitorService, connection.transport);
  const heartbeat = new Promise((resolve) => setImmediate(() => resolve(calls.heartbeat({ hostId: "a" }))));
  await expect(heartbeat).rejects.toThrow("accepts no more calls");
  await connection.close();
});
