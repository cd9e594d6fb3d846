/** Tests queries that would do unbounded work, and values that must be returned bit for bit. */
import {
  create,
  type DescMessage,
  fromJson,
  type JsonValue,
  type MessageInitShape,
  toBinary,
} from "@bufbuild/protobuf";
import { type CallOptions, Code, ConnectError } from "@connectrpc/connect";
import {
  MatchType,
  QueryLatestRequestSchema,
  QueryLatestResponseSchema,
  QueryRangeRequestSchema,
  type WatchResponse,
} from "@mon/proto";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { collect } from "../../../tools/harness/collect.ts";
import { reportOf } from "./support/reports.ts";

const timeout = 300_000;

let broker: BrokerProcess;
beforeAll(async () => {
  broker = await BrokerProcess.start();
}, timeout);
afterAll(() => broker[Symbol.asyncDispose]());

const matching = (value: string) => [{ label: "path", type: MatchType.REGEXP, value }];

describe("an expression", { timeout }, () => {
  const now = Date.now();
  /** Matching one of these paths takes half a million steps, which is below the limit. */
  const slow = "(a?){250}b";
  /** Matching all of them takes several seconds, also on a fast machine. */
  const paths = Array.from({ length: 3_000 }, (_, i) => `${"a".repeat(1_900)}${i}`);

  async function pushPaths({ monitor }: BrokerProcess): Promise<void> {
    for (let begin = 0; begin < paths.length; begin += 100) {
      const samples = paths
        .slice(begin, begin + 100)
        .map((path) => ({ name: "load", value: 1, labels: { path } }));
      await monitor.push({ reports: [reportOf("rx", now + begin, samples)] });
    }
  }

  /** Only queries that must time out use this broker, because any query may take a second on a busy machine. */
  let withShortTimeout: BrokerProcess;
  beforeAll(async () => {
    withShortTimeout = await BrokerProcess.start({ env: { MON_QUERY_TIMEOUT_MS: "1s" } });
    await Promise.all([broker, withShortTimeout].map(pushPaths));
    return () => withShortTimeout[Symbol.asyncDispose]();
  }, timeout);

  type Call = (value: string, of?: BrokerProcess, options?: CallOptions) => Promise<unknown>;
  const calls: [name: string, call: Call][] = [
    [
      "QueryRange",
      (value, { query } = broker, options = {}) =>
        collect(query.queryRange({ startMs: BigInt(now), matchers: matching(value) }, options)),
    ],
    [
      "QueryLatest",
      (value, { query } = broker, options = {}) => query.queryLatest({ matchers: matching(value) }, options),
    ],
    [
      "ListMetrics",
      (value, { query } = broker, options = {}) => query.listMetrics({ matchers: matching(value) }, options),
    ],
  ];

  it.each(calls)("%s ends at the timeout of queries", async (_, call) => {
    await expect(call(slow, withShortTimeout)).rejects.toMatchObject({ code: Code.DeadlineExceeded });
  });

  it.each(calls)("%s lets the broker serve other calls while it runs", async (_, call) => {
    const controller = new AbortController();
    const result = call(slow, broker, { signal: controller.signal }).catch((error: unknown) => error);
    // These calls follow the query on the same connection. A query that blocked them would end before it is cancelled.
    for (let i = 0; i < 20; i++) await broker.health.check({});
    controller.abort();
    expect(await result).toMatchObject({ code: Code.Canceled });
  });

  it.each(calls)(
    "%s refuses one that takes too long for a single value, and names the cost",
    async (_, call) => {
      await expect(call("(a?){1000}a*")).rejects.toMatchObject({
        code: Code.InvalidArgument,
        rawMessage: expect.stringMatching(
          /for path, got \(a\?\)\{1000\}a\*: with 4004 instructions .* more than 1000000 steps/,
        ),
      });
    },
  );

  it.each(calls)("%s refuses one that would take seconds to compile, and names its size", async (_, call) => {
    await expect(call("((a{30}){30})".repeat(300))).rejects.toMatchObject({
      code: Code.InvalidArgument,
      rawMessage: expect.stringContaining("it compiles to about 288600 instructions"),
    });
  });

  it("Watch ends with the cost of one that takes too long for a value, and stores go on", async () => {
    const seen: WatchResponse[] = [];
    const watching = (async () => {
      const request = { hosts: ["rx"], matchers: matching("short|(a?){1000}a*") };
      for await (const message of broker.query.watch(request)) seen.push(message);
    })().then(
      () => undefined,
      (error: unknown) => ConnectError.from(error),
    );
    const push = (path: string, timestampMs: number) =>
      broker.monitor.push({
        reports: [reportOf("rx", timestampMs, [{ name: "load", value: 2, labels: { path } }])],
      });
    let timestampMs = now + 1_000;
    // A watch becomes active shortly after it is requested.
    while (seen.length === 0) await push("short", timestampMs++);
    const { outcome } = await push(paths[0]!, timestampMs);
    expect(outcome).toMatchObject({ reportsStored: 1 });
    expect(await watching).toMatchObject({
      code: Code.InvalidArgument,
      rawMessage: expect.stringContaining("more than 1000000 steps"),
    });
  });
});

describe("last values", { timeout }, () => {
  it("are the same in Protobuf and in JSON, also those of a host that has thousands", async () => {
    const now = Date.now();
    const samples = Array.from({ length: 2_500 }, (_, i) => ({
      name: `m${i % 3}`,
      value: i,
      labels: { item: String(i) },
    }));
    await broker.monitor.push({
      reports: [reportOf("wide", now, samples), reportOf("narrow", now, samples.slice(7, 9))],
    });
    const request = { hosts: ["narrow", "wide"] };
    const answer = await broker.query.queryLatest(request);
    expect(answer.hosts.map(({ hostId, values }) => [hostId, values.length])).toEqual([
      ["narrow", 2],
      ["wide", 2_500],
    ]);
    const inJson = await fetch(`${broker.httpUrl}/mon.v1.QueryService/QueryLatest`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(request),
    });
    expect(fromJson(QueryLatestResponseSchema, (await inJson.json()) as JsonValue)).toEqual(answer);
  });
});

describe("Prometheus's stale marker", { timeout }, () => {
  const marker = Buffer.from("020000000000f07f", "hex");
  const [value] = new Float64Array(new Uint8Array(marker).buffer);

  /** Returns the raw bytes of a response, because decoding would lose the payload of a NaN. */
  async function bytesOf<Schema extends DescMessage>(
    method: string,
    schema: Schema,
    request: MessageInitShape<Schema>,
    isStream: boolean,
  ): Promise<Buffer> {
    const message = toBinary(schema, create(schema, request));
    const head = Buffer.alloc(isStream ? 5 : 0);
    if (isStream) head.writeUInt32BE(message.length, 1);
    const response = await fetch(`${broker.httpUrl}/mon.v1.QueryService/${method}`, {
      method: "POST",
      headers: { "content-type": isStream ? "application/connect+proto" : "application/proto" },
      body: Buffer.concat([head, message]),
    });
    expect(response.status).toBe(200);
    return Buffer.from(await response.arrayBuffer());
  }

  it("is stored and comes back to the bit, among the samples of a range and as last value", async () => {
    const now = Date.now();
    const at = (offsetMs: number, sample: number) =>
      reportOf("gone", now + offsetMs, [{ name: "up", value: sample }]);
    const { outcome } = await broker.monitor.push({ reports: [at(0, 1), at(1, value!)] });
    expect(outcome).toMatchObject({ samplesStored: 2 });
    const wanted = { hosts: ["gone"], startMs: BigInt(now) };
    expect(await bytesOf("QueryRange", QueryRangeRequestSchema, wanted, true)).toSatisfy((answer: Buffer) =>
      answer.includes(marker),
    );
    const latest = await bytesOf("QueryLatest", QueryLatestRequestSchema, { hosts: ["gone"] }, false);
    expect(latest.includes(marker)).toBe(true);
  });
});

describe("a list of all values of a variable", { timeout }, () => {
  const podOf = (i: number): string => `checkout-api-7d9f8b6c5-${i}`;
  const selectorOf = (length: number): string =>
    `restarts{pod=~"(${Array.from({ length }, (_, i) => podOf(i)).join("|")})(-canary)?"}`;
  const post = (path: string, form: Record<string, string>): Promise<Response> =>
    fetch(`${broker.httpUrl}/api/v1/${path}`, { method: "POST", body: new URLSearchParams(form) });

  beforeAll(async () => {
    const samples = [999, 9_999, 10_000].map((i) => ({
      name: "restarts",
      value: 1,
      labels: { pod: podOf(i) },
    }));
    await broker.monitor.push({ reports: [reportOf("node", Date.now() - 1_000, samples)] });
  }, timeout);

  it("may have 10,000 values by POST", async () => {
    const response = await post("query", { query: `sum(${selectorOf(10_000)} + ${selectorOf(10_000)})` });
    expect(await response.json()).toMatchObject({ data: { result: [{ value: [expect.any(Number), "4"] }] } });
  });

  it("may have 1,000 values by GET", async () => {
    const search = new URLSearchParams({ "match[]": selectorOf(1_000) });
    const response = await fetch(`${broker.httpUrl}/api/v1/label/pod/values?${search}`);
    expect(await response.json()).toMatchObject({ data: [podOf(999)] });
  });
});
