import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { SeriesWriters } from "@mon/cluster";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { loadWriters } from "../src/ha/writers-file.ts";

const fixture = join(import.meta.dirname, "fixtures/ha-series-1.bin");

it("reads the writers of series in version 1", async () => {
  const writers = new SeriesWriters(() => 0);
  writers.restore(await loadWriters(fixture));
  expect(writers.get(7)).toEqual({
    series: 7,
    replica: 9,
    oldestMs: 1_000,
    newestMs: 2_000,
    intervalMs: 500,
    hasEnded: false,
  });
});

it("ignores a file that is cut off or has a changed byte", async () => {
  await using temp = await TempDirectory.create();
  const path = join(temp.path, "ha-series.bin");
  const whole = await readFile(fixture);
  for (const [at, byte] of whole.entries())
    for (const damaged of [whole.subarray(0, at), whole.with(at, byte ^ 1)]) {
      await writeFile(path, damaged);
      expect(await loadWriters(path)).toHaveLength(0);
    }
});
