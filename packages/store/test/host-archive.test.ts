import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { createRandom } from "../../../tools/bench/random.ts";
import { Catalogue } from "../src/catalogue/catalogue.ts";
import { type HostArchive, latestOfHosts } from "../src/catalogue/host-archive.ts";
import { listMetricsInTurns } from "../src/catalogue/metric-list.ts";
import { selectSeriesInTurns } from "../src/catalogue/selection.ts";
import { SeriesFilter } from "../src/catalogue/series-filter.ts";
import { compileMatchers, fragmentFromSamples, type Matcher } from "../src/index.ts";

const hostCount = 1_000;
const breathe = async (): Promise<void> => {};

let catalogue: Catalogue;
/** The hosts of which only the series were read, and those that were read completely. */
let looked: string[];
let read: string[];
let archive: HostArchive;

beforeEach(() => {
  [catalogue, looked, read] = [new Catalogue(), [], []];
  const stored = new Catalogue();
  for (let i = 0; i < hostCount; i++) {
    const labels = [{ name: "zone", value: `z${i % 100}` }];
    const fragment = fragmentFromSamples(`h${i}`, 1, [{ name: "m", labels, kind: 1, value: i, flags: 0 }]);
    for (const each of [catalogue, stored]) each.observe(fragment);
  }
  catalogue.evict(catalogue.hostIds());
  archive = {
    async read(hostIds) {
      read.push(...hostIds);
      const readBack = new Catalogue();
      for (const hostId of hostIds)
        for (const { bytes, timestampMs } of stored.host(hostId)!.seriesLists)
          readBack.addSeriesList(readBack.ensureHost(hostId), timestampMs, bytes);
      return readBack;
    },
    async seriesOf(hostIds) {
      looked.push(...hostIds);
      return hostIds.map((hostId) => ({ hostId, series: [...stored.host(hostId)!.series] }));
    },
    metadataOf: async () => new Map(),
  };
});

async function hostsWith(matchers: readonly Matcher[], signal?: AbortSignal): Promise<string[]> {
  const found: string[] = [];
  const selector = { matchers, ...(signal !== undefined && { signal }) };
  for await (const { hostId } of selectSeriesInTurns(catalogue, selector, breathe, archive))
    found.push(hostId);
  return found;
}

it("reads those evicted hosts back that have series that match, and looks at the series of the others", async () => {
  const matchers = [{ label: "zone", type: "=~", value: "z[7]" } as const];
  const found = await hostsWith(matchers);
  expect(found).toEqual(["h107", "h207", "h307", "h407", "h507", "h607", "h7", "h707", "h807", "h907"]);
  expect(read).toEqual(found);
  expect(looked).toHaveLength(hostCount);
  expect(await listMetricsInTurns(catalogue, { matchers }, breathe, archive)).toMatchObject([{ series: 10 }]);
  expect(read).toHaveLength(20);
});

it("reads nothing for a name or a label that no evicted host has", async () => {
  for (const matcher of [
    { label: "__name__", type: "=~", value: "n.*" },
    { label: "disk", type: "!=", value: "" },
  ] as const) {
    expect(await hostsWith([matcher])).toEqual([]);
    expect(await listMetricsInTurns(catalogue, { matchers: [matcher] }, breathe, archive)).toEqual([]);
  }
  expect([looked, read]).toEqual([[], []]);
  expect(await hostsWith([{ label: "disk", type: "=", value: "" }])).toHaveLength(hostCount);
});

it("gives the last values of evicted hosts, in turns with others, and reads none of those that cannot match", async () => {
  const matchers = compileMatchers([{ label: "zone", type: "=~", value: "z[7]" }]);
  catalogue.observe(fragmentFromSamples("new", 2, [{ name: "m", labels: [], kind: 1, value: 1, flags: 0 }]));
  const hostIds = ["h1", "h7", "new", "unknown", "h8", "h107", "h9"];
  const latest = await latestOfHosts(catalogue, hostIds, breathe, archive, matchers);
  expect(latest.map(({ hostId }) => hostId)).toEqual(["h7", "new", "h107"]);
  expect(read).toEqual(["h7", "h107"]);
  expect(looked).toEqual(["h1", "h7", "h8", "h107", "h9"]);
  expect(await latestOfHosts(catalogue, hostIds, breathe, archive)).toHaveLength(6);
});

it("ends with the signal, however many hosts are left", async () => {
  const end = new AbortController();
  const { seriesOf } = archive;
  archive = {
    ...archive,
    seriesOf(hostIds, texts) {
      end.abort(new Error("too late"));
      return seriesOf(hostIds, texts);
    },
  };
  await expect(hostsWith([{ label: "zone", type: "=", value: "z7" }], end.signal)).rejects.toThrow(
    "too late",
  );
  expect(looked.length).toBeLessThan(hostCount / 2);
});

it("gives with matchers the last values that match of all, and looks at no others of hosts that share their series", async () => {
  const seed = Number(process.env.SEED ?? 1);
  const random = createRandom(seed);
  const own = new Catalogue();
  const hostIds = Array.from({ length: 12 }, (_, i) => `h${i}`);
  const matchers = compileMatchers([{ label: "__name__", type: "=", value: "m1" }]);
  const report = (hostId: string, timestampMs: number, series: number, share: number): void => {
    const samples = Array.from({ length: series }, (_, i) => ({
      name: `m${i % 5}`,
      labels: [{ name: "n", value: `${i}` }],
      kind: 1 as const,
      flags: 0,
      value: Math.floor(3 * random()),
    })).filter((_, i) => i === 0 || random() < share);
    own.observe(fragmentFromSamples(hostId, timestampMs, samples));
  };
  for (const hostId of hostIds) report(hostId, 1, 40, 1);
  const passes = vi.spyOn(SeriesFilter.prototype, "passes");
  onTestFinished(() => passes.mockRestore());
  await latestOfHosts(own, hostIds, breathe, archive, matchers);
  expect(passes.mock.calls.length).toBeLessThanOrEqual(2 * 40);
  passes.mockRestore();
  for (let round = 2; round < 8; round++) {
    for (const hostId of hostIds)
      report(hostId, round - Math.floor(3 * random()), hostId === "h0" ? 1_500 : 50, 0.5);
    if (round === 5) own.trim(3);
    const all = await latestOfHosts(own, hostIds, breathe, archive);
    expect(await latestOfHosts(own, hostIds, breathe, archive, matchers), `SEED=${seed}`).toEqual(
      all.map((host) => ({ ...host, samples: host.samples.filter(({ name }) => name === "m1") })),
    );
  }
});

it.each([40, 1_500])(
  "finds one metric among %i scraped series of a host, and looks at no others",
  async (count) => {
    const own = new Catalogue();
    const scrape = (timestampMs: number, from: number): void => {
      const samples = Array.from({ length: count - from }, (_, i) => ({
        name: `m${(from + i) % (count / 4)}`,
        kind: 1 as const,
        flags: 0,
        value: timestampMs + i,
        labels: [
          { name: "instance", value: "h:9100" },
          { name: "n", value: `${count - from - i}` },
        ],
      }));
      own.admitBySeries(fragmentFromSamples("h", timestampMs, samples), false);
    };
    scrape(1, 0);
    scrape(5, count / 4);
    own.trim(3);
    scrape(6, count - 1);
    const [all] = await latestOfHosts(own, ["h"], breathe, archive);
    const passes = vi.spyOn(SeriesFilter.prototype, "passes");
    onTestFinished(() => passes.mockRestore());
    const matchers = compileMatchers([{ label: "__name__", type: "=", value: "m1" }]);
    const [found] = await latestOfHosts(own, ["h"], breathe, archive, matchers);
    expect(found!.samples).toEqual(all!.samples.filter(({ name }) => name === "m1"));
    expect([found!.samples.length, passes.mock.calls.length]).toEqual([3, 3]);
  },
);
