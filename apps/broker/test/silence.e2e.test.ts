import { create } from "@bufbuild/protobuf";
import { createClient as createServiceClient } from "@connectrpc/connect";
import { createClient } from "@mon/client";
import { AlertService, AlertState, BrokerState } from "@mon/proto";
import {
  type ExportMetricsServiceRequest,
  ExportMetricsServiceRequestSchema,
  MetricsService,
} from "@mon/proto/internal";
import { expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { Prometheus } from "./support/prometheus.ts";

const timeout = 300_000;

/** The states of the hosts that the broker watches. */
async function statesOf(broker: BrokerProcess): Promise<Record<string, string>> {
  const response = await fetch(`${broker.httpUrl}/api/v1/hosts`);
  const { hosts } = (await response.json()) as { hosts: { hostId: string; state?: string }[] };
  return Object.fromEntries(
    hosts.flatMap(({ hostId, state }) => (state === undefined ? [] : [[hostId, state]])),
  );
}

it("names each host that falls silent, whatever protocol it uses, and none that is no longer scraped", {
  timeout,
}, async () => {
  await using temp = await TempDirectory.create();
  await using broker = await BrokerProcess.start({ args: ["--set", "alerts.everyMs=1s"] });
  await using prometheus = await Prometheus.start(temp.path, broker);
  await prometheus.scrape("scaled-in");
  const client = createClient({ brokers: [broker.grpcUrl] });
  client.start();
  const otlp = createServiceClient(MetricsService, broker.transport);
  const report = (hostId: string): void => {
    client.report({ hostId, timestampMs: Date.now(), samples: [{ name: "node_load1", value: 1 }] });
  };
  let native = setInterval(() => report("native"), 500);
  const steady = setInterval(() => report("steady"), 500);
  // A busy broker may refuse an export: the next one follows.
  const exported = setInterval(() => void otlp.export(exportOf("otlp")).catch(() => {}), 500);
  try {
    const all = { native: "healthy", otlp: "healthy", "scaled-in": "healthy", steady: "healthy" };
    await vi.waitFor(async () => expect(await statesOf(broker)).toMatchObject(all), waiting);
    await prometheus.scrape();
    clearInterval(native);
    clearInterval(exported);
    await vi.waitFor(async () => {
      const found = await statesOf(broker);
      expect(found).toMatchObject({
        native: "down",
        otlp: "down",
        steady: "healthy",
        "127.0.0.1": "healthy",
      });
      expect(found).not.toHaveProperty("scaled-in");
    }, waiting);
    await vi.waitFor(async () => {
      const { findings, state } = await broker.admin.status({});
      // A busy broker may have refused a write, which stays in its status for five minutes.
      const others = findings.filter(({ kind }) => kind !== "writes_refused");
      expect([state, ...others.map(({ summary }) => summary)]).toEqual([
        BrokerState.SERVING,
        expect.stringMatching(/^2 hosts silent since \d\d:\d\d UTC: native, otlp$/),
      ]);
    }, waiting);
    const downHosts = async (): Promise<unknown[]> => {
      const { groups } = await createServiceClient(AlertService, broker.transport).listRuleGroups({});
      const alerts = groups.flatMap(({ rules }) => rules.flatMap((rule) => rule.alerts));
      return alerts
        .filter(({ labels, state }) => labels.alertname === "HostDown" && state === AlertState.FIRING)
        .map(({ labels, value }) => [labels.instance, value])
        .sort();
    };
    const otlpDown = ["otlp", 0];
    await vi.waitFor(async () => expect(await downHosts()).toEqual([["native", 0], otlpDown]), waiting);
    // Rules store their series under ids that are not listed as hosts.
    const listed = await (await fetch(`${broker.httpUrl}/api/v1/hosts`)).text();
    const { hosts } = await broker.query.listHosts({});
    expect(`${listed} ${hosts.map(({ hostId }) => hostId)}`).not.toContain("mon-rules");
    expect((await broker.query.queryLatest({ name: "ALERTS" })).hosts).not.toEqual([]);
    native = setInterval(() => report("native"), 500);
    await vi.waitFor(async () => expect(await downHosts()).toEqual([otlpDown]), waiting);
  } finally {
    for (const timer of [native, steady, exported]) clearInterval(timer);
    await client.stop();
  }
});

/** A metric of a host, as OpenTelemetry sends it. */
function exportOf(host: string): ExportMetricsServiceRequest {
  const name = { value: { case: "stringValue" as const, value: host } };
  const timeUnixNano = BigInt(Date.now()) * 1_000_000n;
  const dataPoints = [{ timeUnixNano, value: { case: "asDouble" as const, value: 1 } }];
  const metrics = [
    { name: "system.cpu.load_average.1m", data: { case: "gauge" as const, value: { dataPoints } } },
  ];
  return create(ExportMetricsServiceRequestSchema, {
    resourceMetrics: [
      { resource: { attributes: [{ key: "host.name", value: name }] }, scopeMetrics: [{ metrics }] },
    ],
  });
}
