import { createClient } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-node";
import { MonitorService } from "@mon/proto";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { queryRange } from "./support/reports.ts";

let broker: BrokerProcess;
beforeAll(async () => {
  broker = await BrokerProcess.start({ args: ["--set", "store.kind=memory"] });
});
afterAll(() => broker[Symbol.asyncDispose]());

async function post(
  path: string,
  body: string | Uint8Array<ArrayBuffer>,
  headers: Record<string, string> = {},
) {
  const response = await fetch(`${broker.httpUrl}${path}`, {
    method: "POST",
    headers: { "content-type": "application/json", ...headers },
    body,
  });
  return { status: response.status, body: await response.json() };
}
const push = "/mon.v1.MonitorService/Push";

/** Returns the metric names and values that were stored for a host in the last hour. */
async function storedOf(hostId: string): Promise<(string | number)[][]> {
  const endMs = BigInt(Date.now());
  const { series } = await queryRange(broker.query, { hosts: [hostId], startMs: endMs - 3_600_000n, endMs });
  return series.map(({ name, points }) => [name, ...points.map(([, value]) => value)]).sort();
}

describe("JSON that is no UTF-8 is refused with these words, and a byte order mark is no part of it", () => {
  const paths = [
    [push, '{"reports":[{"hostId":"', '"}]}', "reports[0].hostId: "],
    ["/mon.v1.QueryService/QueryLatest", '{"hosts":["', '"]}', "hosts[0]: "],
    ["/api/v1/hosts", '{"address":"', '"}', "address: "],
  ] as const;

  it.each(paths)("%s", async (path, before, after, place) => {
    const latin1 = Uint8Array.from(Buffer.from(`${before}caf\xe9${after}`, "latin1"));
    const refused = await post(path, latin1);
    expect(refused.status).toBe(400);
    expect(JSON.stringify(refused.body)).toContain(`${place}the text is not UTF-8`);

    const utf16 = Uint8Array.from(Buffer.from(`\ufeff${before}a${after}`, "utf16le"));
    expect(JSON.stringify((await post(path, utf16)).body)).toContain("expected JSON in UTF-8, got UTF-16");

    const marked = await post(path, `\ufeff${before}<${after}`);
    expect(JSON.stringify(marked.body)).not.toMatch(/expected JSON|expected a value/);
  });
});

it("a 0 that a client of Connect leaves out is stored, one that a script leaves out is none", async () => {
  const transport = createConnectTransport({
    baseUrl: broker.httpUrl,
    httpVersion: "1.1",
    useBinaryFormat: false,
  });
  const reportOf = (hostId: string) => ({
    hostId,
    timestampMs: BigInt(Date.now()),
    samples: [{ name: "errors", value: 0 }],
  });
  await createClient(MonitorService, transport).push({ reports: [reportOf("client")] });
  expect(await storedOf("client")).toEqual([["errors", 0]]);

  const time = new Date().toISOString();
  const body = JSON.stringify({
    reports: [{ hostId: "script", time, samples: [{ name: "errors" }, { name: "up", value: 0 }] }],
  });
  expect(await post(push, body)).toMatchObject({
    status: 200,
    body: {
      outcome: {
        samplesStored: 1,
        rejections: [{ reason: "REASON_VALUE_NAN", field: "reports[0].samples[0].value" }],
      },
    },
  });
  expect(await storedOf("script")).toEqual([["up", 0]]);
});
