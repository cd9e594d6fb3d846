import { readFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { ByteBudget } from "@mon/intake";
import { Labels, type SelectRequest, type SeriesSamples } from "@mon/promql";
import type { Route } from "@mon/rpc";
import snappy from "snappyjs";
import { afterAll, beforeAll, expect, it } from "vitest";
import { createRemoteRead } from "../src/remote-read.ts";
import { samples } from "./support/awkward-samples.ts";
import { encodeRead } from "./support/encode-read.ts";

const budget = new ByteBudget(1_000_000);
const query = {
  startMs: samples[0]![0],
  endMs: samples.at(-1)![0],
  matchers: [["=", "__name__", "awkward"]],
} as const;
const asked: SelectRequest[] = [];
let stored: SeriesSamples[];
let missing: string[];
let server: Server;

/** The response of a real Prometheus 2.42 that has the same samples. */
const prometheusAnswer = (form: "samples" | "chunks"): Buffer =>
  readFileSync(join(import.meta.dirname, "fixtures", `awkward.${form}`));

function seriesOf(labels: Record<string, string>, of = samples): SeriesSamples {
  return {
    labels: Labels.from(Object.entries(labels)),
    timestampsMs: Float64Array.from(of, ([timestampMs]) => timestampMs),
    values: Float64Array.from(of, ([, value]) => value),
  };
}

beforeAll(async () => {
  const route = createRemoteRead({
    open: async () => ({
      missing: () => missing,
      source: {
        async *select(request) {
          asked.push(request);
          yield stored;
        },
      },
    }),
    budget,
    samplesMax: 100,
    timeoutMs: 10_000,
    draining: new AbortController().signal,
    limiter: { enter: () => () => {} },
    refusalOf: () => undefined,
  });
  server = createServer((request, response) => void route(request, response, {} as Parameters<Route>[2]));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
});

afterAll(() => server.close());

async function read(body: Buffer): Promise<{ response: Response; bytes: Buffer }> {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const response = await fetch(url, { method: "POST", body: snappy.compress(body) });
  return { response, bytes: Buffer.from(await response.arrayBuffer()) };
}

it("answers with the samples that Prometheus answers with", async () => {
  [stored, missing] = [[seriesOf({ __name__: "awkward", job: "a" })], []];
  const { response, bytes } = await read(encodeRead([query]));
  expect(response.headers.get("content-type")).toBe("application/x-protobuf");
  expect(response.headers.get("content-encoding")).toBe("snappy");
  expect(snappy.uncompress(bytes)).toEqual(snappy.uncompress(prometheusAnswer("samples")));
  expect(asked.at(-1)).toMatchObject({
    matchers: [{ label: "__name__", type: "=", value: "awkward" }],
    afterMs: query.startMs - 1,
    untilMs: query.endMs,
  });
});

it("streams the chunks that Prometheus streams, byte for byte", async () => {
  [stored, missing] = [[seriesOf({ __name__: "awkward", job: "a" })], []];
  const { response, bytes } = await read(encodeRead([query], [7, 1, 0]));
  expect(response.headers.get("content-type")).toBe(
    "application/x-streamed-protobuf; proto=prometheus.ChunkedReadResponse",
  );
  expect(bytes.toString("hex")).toBe(prometheusAnswer("chunks").toString("hex"));
});

it("puts the series of each query in order of their labels", async () => {
  const some = samples.slice(0, 3);
  [stored, missing] = [["c", "a", "b"].map((job) => seriesOf({ __name__: "up", job }, some)), []];
  const answer = snappy.uncompress((await read(encodeRead([query, query]))).bytes).toString("latin1");
  const jobs = Array.from(answer.matchAll(/job..(.)/gs), ([, job]) => job);
  expect(jobs.join("")).toBe("abcabc");
});

it.each([
  [422, "a shorter range", encodeRead([query])],
  [400, "accepted_response_types", encodeRead([query], [7])],
  [400, "byte 2", encodeRead([query]).subarray(0, 20)],
])("answers %i with what to do: %s", async (status, text, body) => {
  [stored, missing] = [["a", "b", "c", "d", "e"].map((job) => seriesOf({ job })), []];
  const { response, bytes } = await read(body);
  expect(response.status).toBe(status);
  expect(bytes.toString()).toContain(text);
  expect(budget.used).toBe(0);
});

it("fails when data is missing, which the protocol cannot say", async () => {
  [stored, missing] = [[], ["broker-2 does not answer"]];
  const { response, bytes } = await read(encodeRead([query]));
  expect(response.status).toBe(503);
  expect(bytes.toString()).toBe("some data cannot be read now: broker-2 does not answer\n");
});
