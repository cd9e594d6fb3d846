import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { zstdCompressSync } from "node:zlib";
import { ByteBudget, Intake } from "@mon/intake";
import type { Route } from "@mon/rpc";
import { MemoryStore } from "@mon/store";
import snappy from "snappyjs";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { encodeWrite, encodeWrite2, type SentSeries } from "../../../../tools/harness/encode-write.ts";
import { createRemoteWrite } from "../src/remote-write.ts";

/**
 * Checks what Prometheus's compliance suite requires of remote write receivers, and that everything stored reads back.
 *
 * @see https://github.com/prometheus/compliance/tree/main/remotewrite/receiver
 */
const nowMs = 1_800_000_000_000;
const version2 = "application/x-protobuf;proto=io.prometheus.write.v2.Request";
const rejected = new Map<string, number>();
let store: MemoryStore;
let server: Server;

beforeAll(async () => {
  const clock = { now: () => nowMs, setTimeout: () => ({ cancel() {} }) };
  const current = {
    writesColumns: false,
    write: (fragments: Parameters<MemoryStore["write"]>[0]) => store.write(fragments),
  };
  const intake = new Intake({ store: current, clock }, { dedupBytesMax: 0 });
  const route = createRemoteWrite({
    intake: intake.forProtocol({ rules: { nan: "keep", infinite: "keep" } }),
    budget: new ByteBudget(50_000),
    bodyBytesMax: 100_000,
    draining: new AbortController().signal,
    rejected: (reason, count) => void rejected.set(reason, count),
  });
  const call = { caller: { name: "sender" } } as Parameters<Route>[2];
  server = createServer((request, response) => void route(request, response, call));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
});

afterAll(() => server.close());

beforeEach(async () => {
  rejected.clear();
  store = new MemoryStore();
  await store.open();
});

function post(body: Uint8Array, headers: Readonly<Record<string, string>> = {}): Promise<Response> {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const all = { "content-type": version2, "content-encoding": "snappy", ...headers };
  return fetch(url, { method: "POST", headers: all, body: body as Buffer<ArrayBuffer> });
}

/** Names, labels and values of all that is stored. */
async function storedSeries(): Promise<unknown[]> {
  const hosts = await store.hosts({ limit: 100 });
  const latest = await store.latest(hosts.map(({ hostId }) => hostId));
  return latest.flatMap(({ samples }) =>
    samples.map(({ name, labels, value }) => [
      { __name__: name, ...Object.fromEntries(labels.map((label) => [label.name, label.value])) },
      value,
    ]),
  );
}

const up = (labels: Readonly<Record<string, string>>, value = 1): SentSeries => ({
  labels,
  samples: [[nowMs, value]],
});
const labels = { __name__: "up", instance: "localhost:9090", job: "test" };

describe.each([
  ["1.0", "application/x-protobuf", encodeWrite],
  ["2.0", version2, encodeWrite2],
])("remote write %s", (version, type, encode) => {
  const send = (series: readonly SentSeries[]) =>
    post(snappy.compress(encode(series)), { "content-type": type });

  it.each([1, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, Number.NaN])(
    "stores the value %d",
    async (value) => {
      expect((await send([up(labels, value)])).status).toBe(204);
      expect(await storedSeries()).toEqual([[labels, value]]);
    },
  );

  it("stores labels as they are, and names that only Prometheus 3 has by OpenTelemetry's rules", async () => {
    const lines = { ...labels, job: "test\njob\n" };
    const dotted = { __name__: "resource.cpu.usage", instance: "localhost:9090", "job.name": "test" };
    expect((await send([up(lines), up(dotted)])).status).toBe(204);
    expect(await storedSeries()).toEqual([
      [{ __name__: "resource_cpu_usage", instance: "localhost:9090", job_name: "test" }, 1],
      [lines, 1],
    ]);
    const spaced = await send([up({ ...labels, __name__: "resource cpu usage" })]);
    expect([spaced.status, await spaced.text()]).toEqual([
      400,
      expect.stringContaining("resource cpu usage"),
    ]);
  });

  it("refuses a series without a name, and stores the others", async () => {
    const others = ["a", "b", "c"].map((job) => up({ ...labels, job }));
    const response = await send([up({ instance: "localhost:9090", job: "test" }), ...others]);
    expect(response.status).toBe(400);
    expect(await response.text()).toMatch(/^1 sample rejected: /);
    expect(await storedSeries()).toHaveLength(3);
    const written = response.headers.get("x-prometheus-remote-write-samples-written");
    expect(written).toBe(version === "2.0" ? "3" : null);
  });

  it("counts each sample of a report that is rejected as a whole", async () => {
    const old = ["a", "b", "c"].map(
      (name): SentSeries => ({ labels: { ...labels, __name__: name }, samples: [[-5, 1]] }),
    );
    const response = await send([...old, up(labels)]);
    expect(await response.text()).toMatch(/^3 samples rejected/);
    if (version === "2.0")
      expect(response.headers.get("x-prometheus-remote-write-samples-written")).toBe("1");
  });

  it("takes samples out of order, and again", async () => {
    for (const timestampMs of [nowMs, nowMs - 60_000, nowMs])
      expect((await send([{ labels, samples: [[timestampMs, 1]] }])).status).toBe(204);
  });
});

it.each([
  "application/json",
  "application/x-protobuf;proto=",
  "application/x-protobuf;proto=unsupported.Message",
  `${version2};mode=unknown`,
  "application/x-protobuf;mode=stateless",
])("answers 415 to the type %s, and says what it takes", async (type) => {
  const response = await post(snappy.compress(encodeWrite2([up(labels)])), { "content-type": type });
  expect(response.status).toBe(415);
  expect(response.headers.get("accept")).toContain(version2);
  expect(rejected).toEqual(new Map([["content_type", 1]]));
});

it.each(["gzip", "zstd", "identity"])("answers 415 to the encoding %s", async (encoding) => {
  const response = await post(encodeWrite2([up(labels)]), { "content-encoding": encoding });
  expect([response.status, response.headers.get("accept-encoding")]).toEqual([415, "snappy"]);
});

it.each([
  ["is not compressed", encodeWrite2([up(labels)])],
  ["is Snappy's framed format", Buffer.from("ff060000734e61507059010500000000000061", "hex")],
  ["is no message", snappy.compress(Buffer.from("invalid \xff\xff\xff", "latin1"))],
])("answers 400 to a body that %s", async (_, body) => {
  expect((await post(body)).status).toBe(400);
  expect(rejected).toEqual(new Map([["malformed", 1]]));
});

it("takes many requests at once, although each needs more room than the budget has", async () => {
  const series = Array.from({ length: 400 }, (_, i) => up({ ...labels, path: `${"x".repeat(100)}${i}` }));
  const body = snappy.compress(encodeWrite(series));
  const answers = await Promise.all(
    Array.from({ length: 20 }, () => post(body, { "content-type": "application/x-protobuf" })),
  );
  expect(answers.map(({ status }) => status)).toEqual(Array(20).fill(204));
});

describe("the habits of other senders", () => {
  const message = encodeWrite([up(labels)]);
  const type = { "content-type": "application/x-protobuf" };
  const vmagent = { ...type, "content-encoding": "zstd", "x-victoriametrics-remote-write-version": "1" };

  function send(body: Uint8Array, headers: Readonly<Record<string, string>>, query = ""): Promise<Response> {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/?${query}`;
    return fetch(url, { method: "POST", headers, body: body as Buffer<ArrayBuffer> });
  }

  it.each([
    ["no headers, as Prometheus does", snappy.compress(message), {}],
    ["Telegraf's default type", snappy.compress(message), { "content-type": "text/plain; charset=utf-8" }],
    ["vmagent's zstd", zstdCompressSync(message), vmagent],
    ["Snappy from vmagent's queue that is declared as zstd", snappy.compress(message), vmagent],
    [
      "zstd from that queue that is declared as Snappy",
      zstdCompressSync(message),
      { ...type, "content-encoding": "snappy" },
    ],
  ])("accepts %s", async (_, body, headers) => {
    expect((await send(body, headers)).status).toBe(204);
    expect(await storedSeries()).toEqual([[labels, 1]]);
    expect(rejected).toEqual(new Map());
  });

  it("counts neither the handshake of an older vmagent nor an empty body as a loss", async () => {
    const handshake = await send(new Uint8Array(), type, "get_vm_proto_version=1");
    expect([handshake.status, await handshake.text()]).toEqual([200, "1"]);
    expect((await send(new Uint8Array(), type)).status).toBe(204);
    expect(rejected).toEqual(new Map());
  });

  it("answers a partly rejected block of vmagent with the status after which it is not sent again", async () => {
    const response = await send(zstdCompressSync(encodeWrite([up(labels), up({ job: "test" })])), vmagent);
    expect([response.status, await response.text()]).toEqual([
      409,
      expect.stringContaining("1 sample rejected"),
    ]);
    expect(await storedSeries()).toEqual([[labels, 1]]);
  });

  it.each([
    ["is too large when decompressed", zstdCompressSync(Buffer.alloc(100_001)), 413],
    ["is cut off", zstdCompressSync(message).subarray(0, -5), 400],
  ])("refuses zstd that %s", async (_, body, status) => {
    expect((await send(body, vmagent)).status).toBe(status);
  });

  it("adds the labels of extra_label, which replace those of the series", async () => {
    const query = "extra_label=job=other&extra_label=zone=a%3Db";
    expect((await send(snappy.compress(message), type, query)).status).toBe(204);
    expect(await storedSeries()).toEqual([[{ ...labels, job: "other", zone: "a=b" }, 1]]);
    expect((await send(snappy.compress(message), type, "extra_label=zone")).status).toBe(400);
  });
});
