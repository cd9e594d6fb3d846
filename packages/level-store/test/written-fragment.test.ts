import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { type Fragment, fragmentFromSamples, Kind, type Sample } from "@mon/store";
import { Layout } from "@mon/store/internal";
import { expect, it } from "vitest";
import { contentsOf, readAll, report } from "./contents.ts";
import { copyOf, flushAll, openStore, t0, temporaryDirectory } from "./directory.ts";

/** Counts the occurrences of a string in the journal. */
async function countIn(directory: string, text: string): Promise<number> {
  return (await readFile(join(directory, "journal", "0"), "latin1")).split(text).length - 1;
}

it("writes names once a record, and reads the same from memory, from the journal and from chunks", async () => {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  const reports = Array.from({ length: 100 }, (_, i) =>
    report(`h${i % 3}`, t0 + i, { a_name: i + 0.5, [i % 10 === 0 ? "another" : "a_second"]: i % 5 }),
  );
  await store.write(reports);
  // Zeros are left out, so that one of the two lists of series has two layouts.
  expect(await countIn(directory, "a_name")).toBe(3);
  const hostIds = ["h0", "h1", "h2"];
  const contents = await contentsOf(store, hostIds);
  expect(
    (await Promise.all(hostIds.map((hostId) => readAll(store, hostId)))).flatMap(({ points }) => points),
  ).toHaveLength(200);
  const crashed = await openStore(await copyOf(directory));
  expect(await contentsOf(crashed, hostIds)).toEqual(contents);
  await crashed.pack(t0 + 1e9);
  expect(await contentsOf(crashed, hostIds)).toEqual(contents);
  expect((await crashed.stats()).damage).toEqual([]);
});

it("keeps every bit of values that stand alone", async () => {
  const bits = [
    0x7ff0_0000_0000_0001n,
    0xfff8_0000_dead_beefn,
    0x8000_0000_0000_0000n,
    0x0000_0000_0000_0001n,
  ];
  const view = new DataView(new ArrayBuffer(8));
  const samples = bits.map((one): Sample => {
    view.setBigUint64(0, one);
    const value = view.getFloat64(0);
    const nan = Number.isNaN(value) ? { nan: { high: view.getUint32(0), low: view.getUint32(4) } } : {};
    return { name: "x", labels: [], kind: Kind.gauge, value, flags: 0, ...nan };
  });
  const fragments = samples.map((sample, i) => fragmentFromSamples("h", t0 + i, [sample]));
  const layout = new Layout(fragments[0]!.bytes);
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  await store.write(fragments.map((fragment) => ({ ...fragment, layout })));
  const copy = await openStore(await copyOf(directory));
  for (const opened of [store, copy]) {
    for (let round = 0; round < 2; round++) {
      const found: bigint[] = [];
      for await (const { columns } of opened.read({ hostId: "h", startMs: t0, endMs: t0 + 10 })) {
        const { buffer, byteOffset, length } = columns[0]!.values;
        found.push(...new BigUint64Array(buffer, byteOffset, length));
      }
      expect(found).toEqual(bits);
      await opened.pack(t0 + 1e9);
    }
  }
});

it("refers to no fragment that was taken back because its host had no room for its series", async () => {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  await store.configure({ maxSeriesPerHost: 2 });
  await store.write([report("full", t0, { x: 1, y: 1 })]);
  const both = (hostId: string, i: number): Fragment => report(hostId, t0 + i, { a: i, b: -i });
  const fates = await store.write([both("full", 1), both("free", 2), both("full", 3), both("free", 4)]);
  expect(fates.map(({ status }) => status)).toEqual(["rejected", "stored", "rejected", "stored"]);
  for (const opened of [store, await openStore(await copyOf(directory))]) {
    expect((await readAll(opened, "free")).points).toEqual([
      `a ${t0 + 2} 2`,
      `a ${t0 + 4} 4`,
      `b ${t0 + 2} -2`,
      `b ${t0 + 4} -4`,
    ]);
    expect((await readAll(opened, "full")).points).toEqual([`x ${t0} 1`, `y ${t0} 1`]);
    expect(
      (await opened.latest(["free"])).flatMap((host) => host!.samples.map(({ value }) => value)),
    ).toEqual([4, -4]);
  }
});

it("keeps last values whose values stood alone in the journal when its memory is used again", async () => {
  const store = await openStore(await temporaryDirectory());
  const both = (program: string, first: number): Fragment[] =>
    ["a", "b"].map((hostId, i) => report(`${program}-${hostId}`, t0 + i, { x: first + i, y: -first - i }));
  // A host's first fragment is copied, because its series list is new.
  await store.write(both("quiet", 1));
  await store.write(both("quiet", 3).map((one) => ({ ...one, timestampMs: t0 + 10 })));
  await flushAll(store);
  for (let i = 0; i < 20; i++) await store.write(both("busy", 1_000 + i));
  const [latest] = await store.latest(["quiet-b"]);
  expect(latest!.samples.map(({ value }) => value)).toEqual([4, -4]);
});
