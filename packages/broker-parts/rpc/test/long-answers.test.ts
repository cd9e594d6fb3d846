import { gunzipSync } from "node:zlib";
import {
  create,
  fromBinary,
  type JsonValue,
  type MessageInitShape,
  toBinary,
  toJson,
} from "@bufbuild/protobuf";
import { createContextValues, type UnaryRequest, type UnaryResponse } from "@connectrpc/connect";
import { QueryLatestResponseSchema, QueryService } from "@mon/proto";
import { describe, expect, it } from "vitest";
import { longAnswers, withLongJson } from "../src/long-answers.ts";

const method = QueryService.method.queryLatest;

/** An answer with so many values of each host, some of them with labels. */
function answerOf(...valueCounts: number[]) {
  const hosts = valueCounts.map((count, host) => ({
    hostId: `host-${host}`,
    lastSeenMs: 5n,
    values: Array.from({ length: count }, (_, i) => ({
      timestampMs: BigInt(i),
      sample: { name: `m${i}`, value: i / 3, labels: i % 7 === 0 ? [{ name: "a", value: '"ü]}' }] : [] },
    })),
  }));
  const init: MessageInitShape<typeof QueryLatestResponseSchema> = { hosts, partial: true, missing: ["b"] };
  return create(QueryLatestResponseSchema, init);
}

/** Has an answer encoded. @returns the message for Connect, what the caller gets, and how many turns others had meanwhile */
async function encode(message: ReturnType<typeof answerOf>, headers: Record<string, string>) {
  const header = new Headers(headers);
  const contextValues = createContextValues();
  let turns = 0;
  let counter = setImmediate(function count() {
    turns++;
    counter = setImmediate(count);
  });
  const request = { stream: false, method, header, contextValues } as unknown as UnaryRequest;
  const response = (await longAnswers(async () => ({ stream: false, message }) as unknown as UnaryResponse)(
    request,
  )) as UnaryResponse;
  const http = { httpVersion: "2.0", url: "", method: "POST", header, signal: new AbortController().signal };
  const own = { status: 200, header: new Headers({ "content-length": "2" }) };
  const sent = withLongJson({ ...http, body: null, contextValues }, own);
  const body: Uint8Array[] = [];
  for await (const piece of sent.body ?? []) body.push(piece);
  clearImmediate(counter);
  return { message: response.message, sent, body: Buffer.concat(body), turns };
}

const lists = [
  [10_000],
  [600, 600, 600],
  [0, 999, 5_000, 1, 1_000, 0],
  [...Array(3_000).keys()].map((i) => i % 3),
];

describe("a long answer", () => {
  it.each(lists)("is the same in Protobuf, and leaves turns to others (%#)", async (...counts) => {
    const answer = answerOf(...counts);
    const { message, turns } = await encode(answer, { "content-type": "application/grpc+proto" });
    const bytes = toBinary(QueryLatestResponseSchema, message as typeof answer);
    expect(fromBinary(QueryLatestResponseSchema, bytes)).toEqual(answer);
    expect(turns).toBeGreaterThan(1);
  });

  it.each(lists)("is the same in JSON, compressed or not (%#)", async (...counts) => {
    const answer = answerOf(...counts);
    const expected: JsonValue = toJson(QueryLatestResponseSchema, answer);
    const plain = await encode(answer, { "content-type": "application/json" });
    expect(JSON.parse(plain.body.toString())).toEqual(expected);
    expect(plain.sent.header?.has("content-length")).toBe(false);
    expect(plain.turns).toBeGreaterThan(1);
    const gzip = await encode(answer, { "content-type": "application/json", "accept-encoding": "br, gzip" });
    expect(gzip.sent.header?.get("content-encoding")).toBe("gzip");
    expect(JSON.parse(gunzipSync(gzip.body).toString())).toEqual(expected);
  });
});

it("leaves short answers, and JSON in envelopes, to Connect", async () => {
  const short = answerOf(100, 100);
  expect((await encode(short, { "content-type": "application/json" })).message).toBe(short);
  const long = answerOf(2_000);
  expect((await encode(long, { "content-type": "application/grpc-web+json" })).message).toBe(long);
});
