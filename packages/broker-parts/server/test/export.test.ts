import { once } from "node:events";
import { createServer, get, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { constants, gunzipSync } from "node:zlib";
import { hostLabels } from "@mon/promql/internal";
import { type QueryView, StoreSource } from "@mon/query";
import { parseSelectors, SeriesSelection } from "@mon/query-node";
import { ConcurrencyLimiter } from "@mon/rpc";
import { fragmentFromSamples, MemoryStore, type Sample, selectSamples, seriesKey } from "@mon/store";
import fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import { answerExport } from "../src/export/export-answer.ts";
import type { ExportDeps } from "../src/export/export-deps.ts";
import { ExportReader } from "../src/export/export-reader.ts";
import { streamExport } from "../src/export/export-stream.ts";
import { JsonLinesFormat } from "../src/export/json-lines-format.ts";

const nowMs = 1_800_000_000_000;
const dayMs = 86_400_000;

type Report = readonly [hostId: string, timestampMs: number, samples: readonly Sample[]];

async function storeWith(reports: readonly Report[]): Promise<MemoryStore> {
  const store = new MemoryStore();
  await store.open();
  await store.write(reports.map((report) => fragmentFromSamples(...report)));
  return store;
}

function sample(name: string, labels: Record<string, string>, value: number): Sample {
  return {
    name,
    value,
    kind: 0,
    flags: 0,
    labels: Object.entries(labels).map(([label, text]) => ({ name: label, value: text })),
  };
}

function readerOf(
  view: QueryView,
  selectors: string[],
  mergesHosts: boolean,
  sectionSamples: number,
): ExportReader {
  return new ExportReader(view, {
    selection: new SeriesSelection(parseSelectors(selectors)),
    range: { startMs: 0, endMs: 8e15 },
    kept: { startMs: nowMs - dayMs / 8, endMs: nowMs },
    mergesHosts,
    sectionSamples,
    onMissing: (reason) => expect.fail(reason),
    signal: new AbortController().signal,
  });
}

/** The timestamps of each series in the order in which they were exported. */
async function timestampsOf(reader: ExportReader, mergesHosts: boolean): Promise<Map<string, number[]>> {
  const found = new Map<string, number[]>();
  for await (const section of reader.sections()) {
    for (const { hostId, series, labels, timestampsMs } of section) {
      const key = mergesHosts ? labels.key : hostId + seriesKey(series);
      found.set(key, [...(found.get(key) ?? []), ...timestampsMs]);
    }
  }
  return found;
}

describe("the reader of exports", () => {
  const stored = fc.record({
    hostId: fc.constantFrom("a", "b", "mon-rules.hosts-2027-01-15T08-0"),
    name: fc.constantFrom("x", "y"),
    instance: fc.constantFrom(undefined, "a", "pod", "(none)"),
    minutesAgo: fc.integer({ min: -30, max: 240 }),
  });

  it("skips the time in which a store says that the hosts have no samples", async () => {
    const timestampsMs = [nowMs - 9_000_000, nowMs - 3_000_000];
    const store = await storeWith(timestampsMs.map((atMs) => ["a", atMs, [sample("x", {}, 1)]]));
    const select = vi.fn<QueryView["select"]>((selector) => selectSamples(store, selector));
    const view: QueryView = {
      ...new StoreSource(store).view(),
      select,
      nextSampleMs: async ({ range }) => Math.min(...timestampsMs.filter((atMs) => atMs >= range.startMs)),
    };
    expect([...(await timestampsOf(readerOf(view, ["x"], false, 1), false)).values()]).toEqual([
      timestampsMs,
    ]);
    expect(select).toHaveBeenCalledTimes(3);
  });

  it("gives each sample once and in order of time, whatever hosts and selectors overlap", async () => {
    const selectors = ["x", '{instance=~"a|"}', '{__name__="x",instance="a"}'];
    await fc.assert(
      fc.asyncProperty(
        fc.array(stored, { maxLength: 60, size: "max" }),
        fc.boolean(),
        async (all, mergesHosts) => {
          const reports = all.map(
            ({ hostId, name, instance, minutesAgo }) =>
              [hostId, nowMs - minutesAgo * 60_000, [sample(name, instance ? { instance } : {}, 1)]] as const,
          );
          const expected = new Map<string, number[]>();
          for (const [hostId, timestampMs, [series]] of reports) {
            const labels = hostLabels(hostId, series);
            if (series.name !== "x" && !["a", ""].includes(labels.get("instance"))) continue;
            const key = mergesHosts ? labels.key : hostId + seriesKey(series);
            expected.set(
              key,
              [...new Set(expected.get(key)).add(timestampMs)].sort((a, b) => a - b),
            );
          }
          await using store = await storeWith(reports);
          const reader = readerOf(new StoreSource(store).view(), selectors, mergesHosts, 200);
          expect(await timestampsOf(reader, mergesHosts)).toEqual(expected);
        },
      ),
      { numRuns: 60 },
    );
  });

  it("divides a host with many series by their labels", async () => {
    const odd = ["", "a|b", "(", "\n", "é.*", "\\"];
    const samples = Array.from({ length: 5_000 }, (_, i) =>
      sample(
        i < 4_500 ? "wide" : `m${i}`,
        i % 6 === 0 ? { id: `${i}` } : { id: `${i - (i % 6)}${odd[i % 5]}`, odd: odd[i % 6]! },
        i,
      ),
    );
    await using store = await storeWith([["a", nowMs, samples]]);
    const sizes: number[] = [];
    const view: QueryView = {
      ...new StoreSource(store).view(),
      async *select(selector) {
        for await (const host of selectSamples(store, selector)) {
          sizes.push(host.runs.length);
          yield host;
        }
      },
    };
    const reader = readerOf(view, [], false, 500_000);
    expect((await timestampsOf(reader, false)).size).toBe(5_000);
    expect(reader.samples).toBe(5_000);
    expect(Math.max(...sizes)).toBeLessThanOrEqual(2_000);
  });

  it("holds a bounded number of samples, however long the history is", async () => {
    await using store = await storeWith(
      Array.from({ length: 10_000 }, (_, i) => ["a", nowMs - 1_000 * i, [sample("x", {}, i)]] as const),
    );
    const lengths: number[] = [];
    for await (const section of readerOf(new StoreSource(store).view(), [], false, 50).sections())
      lengths.push(section[0]!.values.length);
    expect(lengths.reduce((sum, length) => sum + length)).toBe(10_000);
    // The first windows are sized for one sample in ten seconds.
    expect(Math.max(...lengths)).toBeLessThanOrEqual(1_000);
    expect(Math.max(...lengths.slice(2))).toBeLessThanOrEqual(200);
  });
});

describe("/api/v1/export", () => {
  /** A store of many hosts, each with more than a section. It loses something at `lostAt`. */
  function depsOf(lostAt: number): ExportDeps & { readonly state: { hostsRead: number; isOpen: boolean } } {
    const state = { hostsRead: 0, isOpen: false };
    const series = { name: "x", labels: [], kind: 0 } as const;
    const timestampsMs = Float64Array.from({ length: 500_000 }, (_, i) => nowMs + i);
    const view = {
      ...new StoreSource(new MemoryStore()).view(),
      missing: new Set<string>(),
      async *series() {
        yield { hostId: "h", series: [series] };
      },
      async *select() {
        state.isOpen = true;
        try {
          for (; state.hostsRead < 1_000; state.hostsRead++) {
            const missing = state.hostsRead === lostAt ? ["segments/1.seg is damaged"] : [];
            yield {
              hostId: `h${state.hostsRead}`,
              runs: [{ series, timestampsMs, values: timestampsMs }],
              missing,
            };
          }
        } finally {
          state.isOpen = false;
        }
      },
    };
    return {
      state,
      source: { view: () => view },
      clock: { now: () => nowMs } as ExportDeps["clock"],
      draining: new AbortController().signal,
      timeoutMs: 60_000,
      exportLimiter: new ConcurrencyLimiter(1, "exports"),
      descriptions: { read: async () => new Map() },
      longestRetentionMs: () => dayMs,
    };
  }

  async function ask(deps: ExportDeps, headers = {}): Promise<IncomingMessage> {
    const server = createServer(
      (request, response) => void answerExport(deps, request, response, { assertAllowed() {} }),
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const [response] = await once(
      get(`http://127.0.0.1:${port}/api/v1/export?match[]=x`, { headers, agent: false }),
      "response",
    );
    server.close();
    return response;
  }

  it("is an HTTP error when samples are missing before anything was sent", async () => {
    const response = await ask(depsOf(0));
    expect(response.statusCode).toBe(503);
    expect((await response.toArray()).join("")).toBe("the export is incomplete: segments/1.seg is damaged\n");
  });

  it.each(["identity", "gzip"])(
    "breaks off with the reason when they are missing later (%s)",
    async (encoding) => {
      const response = await ask(depsOf(1), { "accept-encoding": encoding });
      const chunks: Buffer[] = [];
      response.on("data", (chunk) => chunks.push(chunk));
      await expect(once(response, "end")).rejects.toThrow("aborted");
      const sent = Buffer.concat(chunks);
      const body = encoding === "gzip" ? gunzipSync(sent, { finishFlush: constants.Z_SYNC_FLUSH }) : sent;
      expect(body.subarray(-100).toString()).toMatch(
        /}\nerror: the export is incomplete: segments\/1.seg is damaged\n$/,
      );
    },
  );

  it("reads only as fast as the client, and stops when the client has gone", async () => {
    const deps = depsOf(-1);
    const response = await ask(deps);
    await expect.poll(() => response.socket.isPaused()).toBe(true);
    response.destroy();
    await expect.poll(() => deps.exportLimiter.inside).toBe(0);
    expect(deps.state).toEqual({ hostsRead: 0, isOpen: false });
  });

  it("frees the store when the client reads nothing for ten minutes", async () => {
    const deps = depsOf(-1);
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const chunks = streamExport(deps, {
      selectors: [],
      range: { startMs: 0, endMs: nowMs },
      createFormat: (descriptions) => new JsonLinesFormat(descriptions),
      signal: new AbortController().signal,
    });
    await chunks.next();
    await vi.advanceTimersByTimeAsync(600_000);
    vi.useRealTimers();
    expect([deps.exportLimiter.inside, deps.state.isOpen]).toEqual([0, false]);
    await expect(chunks.next()).rejects.toThrow("the client read nothing for 10 minutes");
  });
});
