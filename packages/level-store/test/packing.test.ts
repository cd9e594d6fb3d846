import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { Chunk, encodeChunk, Kind, mergeColumns, type SeriesColumn } from "@mon/store";
import fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { chunkKey } from "../src/chunks/chunk-key.ts";
import { ColumnRuns } from "../src/chunks/column-runs.ts";
import { joinRecords } from "../src/chunks/joined-records.ts";
import { type PackRequest, pack } from "../src/chunks/packing.ts";
import { space } from "../src/database/key.ts";
import { sealed, unseal } from "../src/database/record.ts";

const partition = { hostId: "web-1", blockStartMs: 0 };

function columnOf(
  name: string,
  instants: readonly number[],
  value = 1,
  kind: Kind = Kind.gauge,
): SeriesColumn {
  return {
    series: { name, labels: [], kind },
    timestampsMs: Float64Array.from(instants),
    values: Float64Array.from(instants, () => value),
    flags: new Uint32Array(instants.length),
  };
}

/** A block in which each chunk has one sample of each series. */
function requestOf(chunks: number, series: number): PackRequest {
  const parts = Array.from({ length: chunks }, (_, second) => {
    const chunk = encodeChunk(Array.from({ length: series }, (_, i) => columnOf(`s${i}`, [second * 1_000])));
    const key = chunkKey({ ...partition, ...chunk }, space.chunk);
    return [key, sealed(key, chunk.joined)];
  });
  return { partition, records: joinRecords(parts.flat()) };
}

it("collects columns to what merging them gives, whatever their order", () => {
  const instants = fc.uniqueArray(fc.nat(30), { minLength: 1 }).map((all) => all.sort((a, b) => a - b));
  const part = fc.tuple(instants, fc.double(), fc.constantFrom(Kind.gauge, Kind.counter));
  fc.assert(
    fc.property(fc.array(part, { minLength: 1 }), (parts) => {
      const columns = parts.map((one) => columnOf("up", ...one));
      const runs = new ColumnRuns(columns[0]!.series);
      for (const column of columns) runs.add(column);
      expect(runs.merge()).toEqual(mergeColumns(columns).column);
    }),
  );
});

it("packs 200 small chunks of 800 series in a heap of 48 MiB", { timeout: 120_000 }, async () => {
  const worker = new Worker(new URL("../src/chunk-worker.ts", import.meta.url), {
    execArgv: ["--conditions=@mon/source"],
    workerData: { isBackground: false },
    resourceLimits: { maxOldGenerationSizeMb: 48 },
  });
  onTestFinished(async () => void (await worker.terminate()));
  worker.postMessage({ kind: "pack", request: requestOf(200, 800) });
  const [{ outcome }] = await once(worker, "message");
  expect(Chunk.parse(unseal(outcome.key, outcome.value)!).samples).toBe(160_000);
});

it("leaves a block in its chunks that has more samples than there is memory for", () => {
  expect([pack(requestOf(4, 5), 20).kind, pack(requestOf(4, 5), 19).kind]).toEqual(["packed", "left"]);
});
