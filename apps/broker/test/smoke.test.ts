/** One pass through a broker's main job. The details of each step are tested in the files `*.e2e.test.ts`. */
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { Readable } from "node:stream";
import { json } from "node:stream/consumers";
import { fromJson, toJsonString } from "@bufbuild/protobuf";
import { createClient } from "@connectrpc/connect";
import { ReportSchema } from "@mon/proto";
import { ExportMetricsServiceRequestSchema, MetricsService } from "@mon/proto/internal";
import { expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { collect } from "../../../tools/harness/collect.ts";
import { encodeWrite2, type SentSeries, snappyLiteral } from "../../../tools/harness/encode-write.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { writeBody } from "../../../tools/harness/write-body.ts";
import { ask } from "./support/prometheus.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const name = "queue_length";
const timestampMs = Date.now();

/** A sample whose label `protocol` says how it was written. */
interface Sample {
  readonly protocol: string;
  readonly value: number;
}

const writers: Record<string, (broker: BrokerProcess, sample: Sample) => Promise<unknown>> = {
  "grpc-push": ({ monitor }, sample) => monitor.push({ reports: [asReport(sample)] }),
  "grpc-stream": ({ monitor }, sample) =>
    collect(monitor.report(Readable.from([{ reports: [asReport(sample)] }]))),
  "http-push": (broker, sample) =>
    post(
      broker,
      "/mon.v1.MonitorService/Push",
      `{"reports":[${toJsonString(ReportSchema, asReport(sample))}]}`,
    ),
  "remote-write-1": (broker, sample) =>
    remoteWrite(broker, "prometheus.WriteRequest", writeBody([asSeries(sample)])),
  "remote-write-2": (broker, sample) =>
    remoteWrite(broker, "io.prometheus.write.v2.Request", snappyLiteral(encodeWrite2([asSeries(sample)]))),
  "otlp-grpc": ({ transport }, sample) =>
    createClient(MetricsService, transport).export(
      fromJson(ExportMetricsServiceRequestSchema, asOtlp(sample)),
    ),
  "otlp-http": (broker, sample) => post(broker, "/v1/metrics", JSON.stringify(asOtlp(sample))),
  import: (broker, sample) => {
    const line = { metric: asSeries(sample).labels, values: [sample.value], timestamps: [timestampMs] };
    return post(broker, "/api/v1/import", JSON.stringify(line));
  },
};
const samples = Object.keys(writers).map((protocol, i) => ({ protocol, value: i + 1 }));

it("a broker accepts each protocol, answers queries, sends an alert, and keeps its samples when it is killed", async () => {
  const notifications: unknown[] = [];
  await using webhook = createServer(async (request, response) => {
    notifications.push(await json(request));
    response.end();
  });
  await once(webhook.listen(0, "127.0.0.1"), "listening");
  await using temp = await TempDirectory.create();
  const ruleFile = join(temp.path, "rules.yaml");
  const rules = [{ alert: "AllArrived", expr: `count(${name}) == ${samples.length}` }];
  await writeFile(ruleFile, JSON.stringify({ groups: [{ name: "smoke", rules }] }));
  const args = [
    `alerts.ruleFiles=["${ruleFile}"]`,
    `alerts.webhook.url=http://127.0.0.1:${(webhook.address() as AddressInfo).port}`,
    "alerts.starterRules=false",
    "alerts.everyMs=1s",
    "alerts.groupWaitMs=0",
  ].flatMap((setting) => ["--set", setting]);
  const options = { args, dataDir: join(temp.path, "data") };

  await using broker = await BrokerProcess.start(options);
  for (const sample of samples) await writers[sample.protocol]!(broker, sample);
  await expectAllSamples(broker);
  await expect
    .poll(() => notifications[0], waiting)
    .toMatchObject({ alerts: [{ status: "firing", labels: { alertname: "AllArrived" } }] });
  await broker.kill();

  await using restarted = await BrokerProcess.start(options);
  await expectAllSamples(restarted);
  expect(await restarted.stop()).toMatchObject({ code: 0 });
});

/** Reads each sample by gRPC and by PromQL. */
async function expectAllSamples(broker: BrokerProcess): Promise<void> {
  const { series } = await queryRange(broker.query, { name, startMs: BigInt(timestampMs) });
  const seconds = timestampMs / 1000;
  for (const { protocol, value } of samples) {
    const stored = series.filter(({ labels }) => labels.protocol === protocol);
    expect(stored, protocol).toMatchObject([{ points: [[timestampMs, value]] }]);
    const { data } = await ask(broker.httpUrl, `${name}{protocol="${protocol}"}`, seconds);
    expect(data.result, protocol).toMatchObject([{ value: [seconds, `${value}`] }]);
  }
}

function asReport({ protocol, value }: Sample) {
  return reportOf(protocol, timestampMs, [{ name, value, labels: { protocol } }]);
}

function asSeries({ protocol, value }: Sample): SentSeries {
  return { labels: { __name__: name, instance: protocol, protocol }, samples: [[timestampMs, value]] };
}

function asOtlp({ protocol, value }: Sample) {
  const attributes = (key: string) => [{ key, value: { stringValue: protocol } }];
  const point = { attributes: attributes("protocol"), timeUnixNano: `${timestampMs}000000`, asDouble: value };
  const scopeMetrics = [{ metrics: [{ name, gauge: { dataPoints: [point] } }] }];
  return { resourceMetrics: [{ resource: { attributes: attributes("service.name") }, scopeMetrics }] };
}

function remoteWrite(broker: BrokerProcess, message: string, body: Buffer): Promise<void> {
  const headers = { "content-type": `application/x-protobuf;proto=${message}`, "content-encoding": "snappy" };
  return post(broker, "/api/v1/write", body, headers);
}

async function post(
  broker: BrokerProcess,
  path: string,
  body: Buffer | string,
  headers = { "content-type": "application/json" },
): Promise<void> {
  const response = await fetch(broker.httpUrl + path, { method: "POST", headers, body });
  expect(response.ok, `${path}: ${await response.text()}`).toBe(true);
}
