import { BatchReader, defaultRules, type Intake, type PlainReport } from "@mon/intake";
import { StoreSource } from "@mon/query";
import { createLogger } from "@mon/runtime";
import { decodeSamples, MemoryStore } from "@mon/store";
import { isInternalHost } from "@mon/store/internal";
import { expect, it } from "vitest";
import { HostHistoryReader } from "../src/host-history-reader.ts";
import { HostHistoryWriter } from "../src/host-history-writer.ts";

const dayMs = 86_400_000;
const t0 = Date.UTC(2026, 0, 5, 3);

it.each([
  ["come and go by the thousand", 1_000, dayMs, 20_000],
  ["all come at once", 12_000, 0, 20_000],
  ["come and go within three hours, on a small broker", 200, dayMs / 8, 1_000],
])(
  "stores the states of hosts that %s, with few series an id",
  async (_, hostsAtOnce, durationMs, seriesMax) => {
    await using store = new MemoryStore();
    await store.open();
    const source = new StoreSource(store);
    const batches = new BatchReader(defaultRules);
    const submit = async (reports: readonly PlainReport[]) => {
      const { fragments } = batches.read(reports, t0 + dayMs);
      const sent = fragments.reduce((sum, { bytes }) => sum + decodeSamples(bytes).length, 0);
      expect(sent).toBeLessThanOrEqual(1_000);
      for (const fate of await store.write(fragments)) expect(fate).toMatchObject({ status: "stored" });
      return { refusals: [], rejections: [] };
    };
    const writer = new HostHistoryWriter({
      nodeId: "b1",
      intake: () => ({ native: { submit } }) as unknown as Intake,
      source: () => source,
      logger: createLogger("test", "fatal"),
      seriesMax,
      isWatched: () => true,
    });
    const hosts = 12_000;
    for (let i = 0; i < hosts; i++) {
      const atMs = t0 + Math.floor((i * durationMs) / hosts);
      const change = { key: `pod-${i}`, reason: "it reports", evidence: "", seq: i, isInMaintenance: false };
      writer.changed({ ...change, from: "healthy", to: "suspect", atMs });
      writer.changed({ ...change, from: "suspect", to: "healthy", atMs: atMs + 2_000 });
      if ((i + 1) % hostsAtOnce === 0) await writer.flush();
    }

    const stored = await store.hosts({ limit: 1_000 });
    expect(stored.reduce((sum, { series }) => sum + series, 0)).toBeGreaterThanOrEqual(2 * hosts);
    expect(Math.max(...stored.map(({ series }) => series))).toBeLessThanOrEqual(seriesMax);
    for (const { hostId } of stored) expect(hostId === "b1" || isInternalHost(hostId)).toBe(true);

    const reader = new HostHistoryReader({ source, brokers: () => ["b1"], now: () => t0 + 2 * dayMs });
    for (const key of ["pod-0", "pod-6000", `pod-${hosts - 1}`]) {
      const transitions = await reader.transitionsOf({ key, transitions: [] });
      expect(transitions.map(({ to }) => to)).toEqual(["suspect", "healthy"]);
    }
  },
);

it("keeps both changes of a host in one second, with a flush between them", async () => {
  await using store = new MemoryStore();
  await store.open();
  const source = new StoreSource(store);
  const batches = new BatchReader(defaultRules);
  const submit = async (reports: readonly PlainReport[]) => {
    await store.write(batches.read(reports, t0 + dayMs).fragments);
    return { refusals: [], rejections: [] };
  };
  const intake = () => ({ native: { submit } }) as unknown as Intake;
  const writer = new HostHistoryWriter({
    nodeId: "b1",
    intake,
    source: () => source,
    logger: createLogger("test", "fatal"),
    isWatched: () => true,
  });
  const change = { key: "web-1", reason: "its reports come", evidence: "", seq: 1, isInMaintenance: false };
  writer.changed({ ...change, from: "healthy", to: "suspect", atMs: t0 + 100 });
  await writer.flush();
  writer.changed({ ...change, from: "suspect", to: "healthy", atMs: t0 + 600 });
  await writer.flush();

  const reader = new HostHistoryReader({ source, brokers: () => ["b1"], now: () => t0 + dayMs });
  const transitions = await reader.transitionsOf({ key: "web-1", transitions: [] });
  expect(transitions.map(({ to }) => to)).toEqual(["suspect", "healthy"]);
});

it("stores the arrival of 5,000 hosts in ten minutes, and every failure", async () => {
  const states = new Map<string, unknown[]>();
  const submit = async (reports: readonly PlainReport[]) => {
    for (const { name, labels, value } of reports.flatMap(({ samples }) => samples)) {
      const host = JSON.stringify(labels);
      if (name === "mon_host_state") states.set(host, [...(states.get(host) ?? []), value]);
    }
    return { refusals: [], rejections: [] };
  };
  await using store = new MemoryStore();
  await store.open();
  const writer = new HostHistoryWriter({
    nodeId: "b1",
    intake: () => ({ native: { submit } }) as unknown as Intake,
    source: () => new StoreSource(store),
    logger: createLogger("test", "fatal"),
    isWatched: () => true,
  });
  const change = { reason: "", evidence: "", seq: 1, isInMaintenance: false };
  const path = [undefined, "registered", "healthy", "down"] as const;
  for (const step of [1, 2, 3] as const)
    for (let i = 0; i < 30_000; i++)
      writer.changed({ ...change, key: `${i}`, from: path[step - 1], to: path[step], atMs: t0 + step });
  writer.changed({ ...change, key: "later", from: undefined, to: "registered", atMs: t0 + dayMs });
  await writer.flush();
  expect(
    ["4999", "5000", "29999", "later"].map((key) =>
      states.get(JSON.stringify([{ name: "host", value: key }])),
    ),
  ).toEqual([[3, 4, 7], [7], [7], [3]]);
});
