import { LevelStore } from "@mon/level-store";
import { RedisStore } from "@mon/redis-store";
import { createLogger } from "@mon/runtime";
import { blockMs, FoldedSum, type Fragment, fragmentFromSamples, Kind, type MetricStore } from "@mon/store";
import { createBackup, restoreBackup, verifyBackup } from "@mon/store/backup";
import { expect, it } from "vitest";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";

const logger = createLogger("b1", "silent");
const nowMs = Date.now();
const hosts = ["web-1", "db.eu-1"];

/** Several hours of reports, with multiple senders for one timestamp, conflicts, labels and non-finite values. */
function reports(): Fragment[] {
  return hosts.flatMap((hostId) =>
    Array.from({ length: 400 }, (_, i) =>
      fragmentFromSamples(hostId, nowMs - Math.floor(i / 2) * 60_000, [
        { name: "load", labels: [], value: i % 7, kind: Kind.gauge, flags: i % 3 },
        {
          name: "bytes_total",
          labels: [{ name: "device", value: `eth${i % 2}` }],
          value: i % 11 === 0 ? Number.NaN : i * 1.5,
          kind: Kind.counter,
          flags: 0,
        },
      ]),
    ),
  );
}

/** Returns what readers see of a store: each host's metadata and a checksum of its samples. */
async function viewOf(store: MetricStore): Promise<unknown> {
  const view: unknown[] = [];
  for (const { hostId, lastSeenMs, series, metadata } of await store.hosts({ limit: 10 })) {
    const sum = new FoldedSum();
    for await (const { columns, missing } of store.read({ hostId, startMs: 0, endMs: nowMs })) {
      expect(missing).toEqual([]);
      for (const column of columns) sum.add(column);
    }
    view.push({ hostId, lastSeenMs, series, metadata, samples: sum.samples, sum: sum.toString() });
  }
  return view;
}

async function bytesOf(store: MetricStore): Promise<Uint8Array> {
  const pieces: Uint8Array[] = [];
  for await (const piece of createBackup(store, { createdAtMs: nowMs, monVersion: "0.1.0" }))
    pieces.push(piece);
  return Buffer.concat(pieces);
}

async function* piecesOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

it("a backup of the embedded store restores into Redis, and one of that into an embedded store, the same to the bit", {
  timeout: 120_000,
}, async () => {
  await using directory = await TempDirectory.create();
  await using deployment = await startDeployment("standalone");
  const now = (): number => nowMs;
  const level = (name: string) => new LevelStore({ directory: `${directory.path}/${name}`, now, logger });
  await using first = level("first");
  await using redis = new RedisStore({ servers: { url: `redis://${deployment.addresses[0]}` }, now, logger });
  await using last = level("last");
  await Promise.all([first.open(), redis.open(), last.open()]);
  for (const fate of await first.write(reports())) expect(fate.status).toBe("stored");
  await first.setMetadata("web-1", { os: "linux" });

  for (const [source, target] of [
    [first, redis],
    [redis, last],
  ] as const) {
    // The source has packed data, unpacked data, and late reports for a packed block.
    await source.pack(nowMs - blockMs);
    await source.write(reports().slice(0, 10));
    const backup = await bytesOf(source);
    expect(await verifyBackup(piecesOf(backup))).toMatchObject({ partitionsDamaged: 0, hosts: 2 });
    const options = { keepFromMs: nowMs - 7 * 86_400_000 };
    const restored = await restoreBackup(target, piecesOf(backup), options);
    expect(restored).toMatchObject({ fragmentsPastRetention: 0, durability: target.durability });
    expect(await viewOf(target)).toEqual(await viewOf(first));
    // Restoring a second time changes nothing.
    await restoreBackup(target, piecesOf(backup), options);
    expect(await viewOf(target)).toEqual(await viewOf(first));
  }
});
