import { cp, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { blockStart, fragmentFromSamples } from "@mon/store";
import { expect, it } from "vitest";
import { columnFragmentOf } from "../../../tools/harness/column-fragment.ts";
import { collect, readAll } from "./contents.ts";
import { openStore, t0, temporaryDirectory } from "./directory.ts";

const partition = { hostId: "a", blockStartMs: blockStart("a", t0) };
const rows = Array.from({ length: 20 }, (_, row) =>
  fragmentFromSamples(
    "a",
    partition.blockStartMs + row * 60_000,
    ["x", "y"].map((name, i) => ({ name, labels: { instance: "a:9100" }, value: row * (i + 1) })),
  ),
);

it("writes columns to the journal as they are", async () => {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  const fragment = columnFragmentOf(rows);
  await store.write([fragment]);
  const journal = await readFile(join(directory, "journal", "0"));
  expect(journal.includes(Buffer.from(fragment.columns!.values.buffer))).toBe(true);
  expect(await collect(store.exportPartition(partition))).toEqual(rows);
});

it("reads the columns of a journal of version 5", async () => {
  const directory = await temporaryDirectory();
  await mkdir(join(directory, "journal"));
  await cp(join(import.meta.dirname, "fixtures", "journal-5.bin"), join(directory, "journal", "0"));
  expect(await collect((await openStore(directory)).exportPartition(partition))).toEqual(rows);
});

it("names the last row of columns as missing if their series were defined in a damaged record (R12)", async () => {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  await store.write([rows[0]!]);
  await store.write([fragmentFromSamples("b", rows[0]!.timestampMs, [{ name: "x", value: 1 }])]);
  await store.write([columnFragmentOf(rows)]);
  await store.close();
  const file = join(directory, "journal", "0");
  const bytes = await readFile(file);
  bytes[bytes.indexOf("a:9100")]! ^= 1;
  await writeFile(file, bytes);
  const { timestampMs } = rows.at(-1)!;
  expect(
    await readAll(await openStore(directory), "a", { startMs: timestampMs, endMs: timestampMs }),
  ).toEqual({
    points: [],
    missing: [expect.stringContaining("lost")],
  });
});
