import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import type { Alert } from "@mon/alerts";
import { Labels } from "@mon/promql";
import { pino } from "pino";
import { VirtualClock } from "../../../../../tools/harness/virtual-clock.ts";
import type { Delivery } from "../../src/notifiers/receiver.ts";
import { Receivers } from "../../src/notifiers/receivers.ts";
import { startMs } from "./start-time.ts";
import { configOf, type Settings } from "./test-node.ts";

/** An alert that fires since 2023-11-14 22:13:20 UTC, when the clocks of these tests start. */
export function firing(labels: Readonly<Record<string, string>>, summary = "no reports"): Alert {
  return {
    labels: Labels.from(Object.entries({ alertname: "HostDown", ...labels })),
    annotations: new Map([["summary", summary]]),
    state: "firing",
    value: 0,
    activeAtMs: 1_700_000_000_000,
    firedAtMs: 1_700_000_000_000,
    keepFiringSinceMs: undefined,
    resolvedAtMs: undefined,
    notifiedAtMs: undefined,
  };
}

export function resolved(alert: Alert): Alert {
  return { ...alert, state: "resolved", resolvedAtMs: alert.activeAtMs + 60_000 };
}

/** {@link Receivers} with a clock that the test moves. */
export class TestReceivers {
  readonly clock: VirtualClock = new VirtualClock(startMs);
  readonly receivers: Receivers;
  readonly logged: string[] = [];

  constructor(settings: Settings, senders = 1) {
    const { alerts } = configOf({ log: false, groupWaitMs: 0, groupIntervalMs: 0, ...settings });
    const logger = pino({}, { write: (line) => this.logged.push(line) });
    this.receivers = new Receivers(alerts, {
      nodeId: "b1",
      senders: () => senders,
      clock: this.clock,
      logger,
    });
  }

  /** Advances the clock and sends the due notifications. Returns the new deliveries, oldest first. */
  async notify(alerts: readonly Alert[], afterMs = 1_000): Promise<Delivery[]> {
    const before = new Set(this.receivers.deliveries());
    this.clock.jump(afterMs);
    this.receivers.notify({
      alerts,
      nowMs: this.clock.now(),
      isSilenced: () => false,
    });
    await this.receivers.idle();
    return this.receivers
      .deliveries()
      .filter((delivery) => !before.has(delivery))
      .reverse();
  }
}

export interface MockResponse {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string;
}

export interface MockService extends Disposable {
  readonly origin: string;
  readonly requests: readonly {
    readonly url: URL;
    readonly headers: IncomingHttpHeaders;
    readonly body: string;
  }[];
  response: MockResponse;
  /** Returns another response for a request's body, if any. */
  responseTo?: (body: string) => MockResponse | undefined;
}

/** An HTTP server on loopback that records requests, and gives each the response that is set. */
export async function startMockService(body: string, port = 0): Promise<MockService> {
  const requests: MockService["requests"][number][] = [];
  const server = createServer(async (request, response) => {
    requests.push({
      url: new URL(request.url!, mock.origin),
      headers: request.headers,
      body: Buffer.concat(await request.toArray()).toString(),
    });
    const given = mock.responseTo?.(requests.at(-1)!.body) ?? mock.response;
    response.writeHead(given.status ?? 200, given.headers).end(given.body);
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const mock: MockService = {
    origin,
    requests,
    response: { body },
    [Symbol.dispose]: () => void server.close(),
  };
  return mock;
}
