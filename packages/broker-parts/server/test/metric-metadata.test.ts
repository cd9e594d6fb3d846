import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createClient, createRouterTransport } from "@connectrpc/connect";
import type { MetricMetadata } from "@mon/intake";
import type { Logger } from "@mon/runtime";
import { Kind } from "@mon/store";
import { describe, expect, it, vi } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { loadMetadata, metadataJson } from "../src/metric-metadata/metadata-file.ts";
import type { MetadataCluster } from "../src/metric-metadata/metadata-peers.ts";
import { MetadataTable } from "../src/metric-metadata/metadata-table.ts";
import {
  MetricDescriptions,
  type MetricDescriptionsDeps,
} from "../src/metric-metadata/metric-descriptions.ts";
import { metadataText } from "../src/prometheus-api/metadata-answer.ts";

const hour = 3_600_000;
const { signal } = new AbortController();
const jobs: MetricMetadata = { name: "jobs_total", type: "counter", help: "Jobs done.", unit: "" };
const helpsOf = (table: MetadataTable): unknown => table.byName.get(jobs.name)?.map(({ help }) => help);

describe("the table of descriptions", () => {
  it("changes once an hour for a description that is repeated, and forgets one that is not", () => {
    const table = new MetadataTable();
    table.add(jobs, 0);
    table.add(jobs, hour - 1);
    expect(table.since(1)).toEqual([]);
    table.add(jobs, hour);
    expect(table.since(0)).toMatchObject([{ ...jobs, seenMs: hour }]);
    table.expire(2 * hour);
    expect(table.byName.size).toBe(1);
    table.expire(2 * hour + 1);
    expect(table.byName.size).toBe(0);
  });

  it("lists differing descriptions newest first, and drops one that was superseded", () => {
    const table = new MetadataTable();
    table.add(jobs, 0);
    table.add({ ...jobs, help: "New." }, 1);
    expect(helpsOf(table)).toEqual(["New.", "Jobs done."]);
    table.add({ ...jobs, help: "New." }, 3 * hour);
    // Another broker may still have the old one.
    table.add(jobs, 0);
    expect(helpsOf(table)).toEqual(["New."]);
  });

  it("passes a delete on to other tables, and takes only later descriptions of that metric", () => {
    const [table, other] = [new MetadataTable(), new MetadataTable()];
    for (const one of [table, other]) one.add(jobs, 0);
    table.delete(jobs.name, 10);
    for (const entry of other.since(0)) table.merge(entry, entry.seenMs);
    loadMetadata(metadataJson(table.since(0)), other, 10);
    expect([helpsOf(table), helpsOf(other)]).toEqual([undefined, undefined]);
    other.add(jobs, 11);
    for (const entry of other.since(0)) table.merge(entry, entry.seenMs);
    expect([helpsOf(table), helpsOf(other)]).toEqual([[jobs.help], [jobs.help]]);
  });

  it("bounds strings, the descriptions of a metric, and its size", () => {
    const table = new MetadataTable(50_000);
    for (let i = 0; i < 20; i++) table.add({ ...jobs, help: `${i}`.padEnd(5_000) }, i);
    expect(table.byName.get(jobs.name)!.map(({ help }) => help.length)).toEqual(Array(10).fill(2_048));
    for (let i = 0; i < 1_000; i++) table.add({ ...jobs, name: `m${i}` }, 20);
    expect(table.byName.size).toBeLessThan(500);
    expect([table.byName.has(jobs.name), table.byName.has("m999")]).toEqual([false, true]);
  });
});

describe("the descriptions of a broker", () => {
  const warn = vi.fn();
  const create = (deps: Partial<MetricDescriptionsDeps>): MetricDescriptions =>
    new MetricDescriptions({
      brokerId: "a",
      cluster: undefined,
      file: undefined,
      storedName: (name) => name.replace(".", "_"),
      retentionMs: () => 24 * hour,
      now: () => 1_800_000_000_000,
      logger: { warn } as unknown as Logger,
      ...deps,
    });

  it("outlive a restart under their stored names, and a damaged file is replaced", async () => {
    await using temp = await TempDirectory.create();
    const file = join(temp.path, "metric-metadata.json");
    await writeFile(file, '{"version":1,"metr');
    const first = create({ file });
    await first.start();
    expect(warn).toHaveBeenCalledOnce();
    first.describe([{ ...jobs, name: "jobs.total" }]);
    await first.stop();
    const second = create({ file });
    await second.start();
    await second.stop();
    expect((await second.read(signal)).get("jobs_total")).toMatchObject([jobs]);
  });

  it("are read from a file of version 1", async () => {
    const table = new MetadataTable();
    loadMetadata(
      JSON.parse(await readFile(join(import.meta.dirname, "fixtures/metric-metadata-1.json"), "utf8")),
      table,
      2_000_000_000_000,
    );
    expect(table.since(0)).toMatchObject([{ ...jobs, seenMs: 1_800_000_000_000 }]);
  });

  it("are read from every member, page by page, also after one has restarted or is away", async () => {
    const brokers = new Map<string, MetricDescriptions>();
    const cluster = {
      state: { members: new Map(["a", "b", "away"].map((nodeId) => [nodeId, { nodeId, state: "active" }])) },
      peer: (id: string) => ({
        client: (service: never) =>
          createClient(
            service,
            createRouterTransport((router) => brokers.get(id)?.routes(router, { assertMember() {} })),
          ),
      }),
    } as unknown as MetadataCluster;
    for (const brokerId of ["a", "b"]) brokers.set(brokerId, create({ brokerId, cluster }));
    brokers.get("b")!.describe(Array.from({ length: 1_500 }, (_, i) => ({ ...jobs, name: `m${i}` })));
    expect((await brokers.get("a")!.read(signal)).size).toBe(1_500);
    brokers.set("b", create({ brokerId: "b", cluster }));
    brokers.get("b")!.describe([jobs]);
    for (const broker of brokers.values()) expect((await broker.read(signal)).size).toBe(1_501);
  });
});

describe("/api/v1/metadata", () => {
  const histogram = { type: "histogram", help: "Latency.", unit: "seconds" } as const;
  const described = new Map([["latency", [histogram, { ...histogram, help: "Old." }]]]);
  const stored = ["latency_bucket", "load"].map((name) => ({
    name,
    kind: Kind.gauge,
    series: 1,
    labelNames: [],
  }));
  const load = [{ type: "gauge", help: "", unit: "" }];

  it.each([
    [{}, { latency: described.get("latency"), load }],
    [{ metric: "load" }, { load }],
    [{ limit: 1, limitPerMetric: 1 }, { latency: [histogram] }],
    [{ limit: 0 }, {}],
  ])("answers %o", (parameters, data) => {
    const request = { metric: "", limit: -1, limitPerMetric: -1, ...parameters };
    expect(JSON.parse(metadataText(described, stored, request))).toEqual(data);
  });
});
