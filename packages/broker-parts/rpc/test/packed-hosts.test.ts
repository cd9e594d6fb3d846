import { Kind, type SeriesRun } from "@mon/store";
import { expect, it } from "vitest";
import { HostPacker, type PackedHost, type PackedHosts, unpackHosts } from "../src/packed-hosts.ts";

function runOf(name: string, timestampsMs: Float64Array): SeriesRun {
  const series = { name, labels: [{ name: "zone", value: 'é"\n' }], kind: Kind.counter };
  return { series, timestampsMs, values: timestampsMs.map((ms) => -ms) };
}

function packed(hosts: readonly PackedHost[]): PackedHosts[] {
  const packer = new HostPacker();
  return [...hosts.flatMap(({ hostId, runs }) => [...packer.addRuns(hostId, runs)]), packer.take()];
}

function unpacked(messages: readonly PackedHosts[]): PackedHost[] {
  const hosts: PackedHost[] = [];
  for (const message of messages) unpackHosts(message, hosts);
  return hosts;
}

it("sends the timestamps of a scrape once, and keeps the bits of a stale marker", () => {
  const timestampsMs = Float64Array.of(0, 15_000);
  const stale = {
    ...runOf("up", timestampsMs),
    values: new Float64Array(Uint32Array.of(2, 0x7ff00000, 0, 0).buffer),
  };
  const hosts = [
    { hostId: "a", runs: [runOf("load", timestampsMs), stale] },
    { hostId: "b", runs: [runOf("load", Float64Array.of(7))] },
  ];
  const messages = packed(hosts);
  expect(messages.map(({ numbers }) => numbers.length / 8)).toEqual([8]);
  const got = unpacked(messages);
  expect(got).toEqual(hosts);
  expect([...new Uint32Array(got[0]!.runs[1]!.values.slice().buffer)]).toEqual([2, 0x7ff00000, 0, 0]);
});

it("continues a large host in further messages of bounded size", () => {
  const long = runOf(
    "long",
    new Float64Array(200_000).map((_, i) => i),
  );
  const many = Array.from({ length: 5_000 }, (_, i) => runOf(`m${i}`, Float64Array.of(1)));
  const messages = packed([{ hostId: "a", runs: [long, ...many] }]);
  expect(Math.max(...messages.map(({ numbers }) => numbers.length))).toBeLessThan(2 * 1024 * 1024);
  const [host, ...others] = unpacked(messages);
  expect(others).toEqual([]);
  const parts = host!.runs.slice(0, -many.length);
  expect(parts.flatMap(({ values }) => [...values]).join()).toBe(long.values.join());
  expect(host!.runs.slice(parts.length).map(({ series }) => series.name)).toEqual(
    many.map(({ series }) => series.name),
  );
});

it.each<Partial<PackedHosts>>([
  { texts: "[]" },
  { texts: "1" },
  { numbers: new Uint8Array(9) },
  { index: Uint8Array.of(0, 0, 0, 0, 4) },
])("refuses a malformed message (%#)", (change) => {
  const [message] = packed([{ hostId: "a", runs: [runOf("load", Float64Array.of(1))] }]);
  expect(() => unpacked([{ ...message!, ...change }])).toThrow(RangeError);
});

it("sends the counts of skipped samples with the timestamps of reduced series only", () => {
  const timestampsMs = Float64Array.of(0, 60_000);
  const skipped = Float64Array.of(0, 3);
  const runs = [
    { ...runOf("a", timestampsMs), skipped },
    { ...runOf("b", timestampsMs), skipped },
    runOf("c", timestampsMs),
  ];
  const messages = packed([{ hostId: "a", runs }]);
  expect(messages.map(({ numbers }) => numbers.length / 8)).toEqual([12]);
  expect(unpacked(messages)).toEqual([{ hostId: "a", runs }]);
});
