import { expect, it } from "vitest";
import { blockMs, blockStart } from "../fragment/block.ts";
import type { Matcher } from "../matcher/matcher.ts";
import { allTime } from "../sample/time-range.ts";
import type { MetricStore } from "../store.ts";
import {
  collect,
  contentsOf,
  everything,
  gauge,
  readPoints,
  report,
  type Subject,
  seriesKeys,
  t0,
  writeTo,
} from "./subject.ts";

const named = (value: string): Matcher => ({ label: "__name__", type: "=", value });
const ofHost = (value: string): Matcher => ({ label: "__host__", type: "=", value });
const start = blockStart("h", t0);

/** Deleting samples. A store that has no `deleteSamples` skips these. */
export function deleteClaims(subject: Subject): void {
  const claim = (
    title: string,
    test: (store: Required<Pick<MetricStore, "deleteSamples">> & MetricStore) => Promise<void>,
  ): void =>
    it(title, async ({ skip }) => {
      const { store } = subject;
      if (!canDelete(store)) return skip("the store does not delete samples");
      await test(store);
    });

  /** Checks the store as it is, after packing, and after reopening. */
  const checkEachState = async (check: (store: MetricStore) => Promise<void>): Promise<void> => {
    await check(subject.store);
    if (subject.canReopen) await check(await subject.reopen());
    await subject.store.pack(t0 + 100 * blockMs);
    await check(subject.store);
  };

  for (const isPacked of [false, true]) {
    const fill = async (): Promise<void> => {
      for (const hostId of ["h", "other"]) {
        const reports = Array.from({ length: 30 }, (_, i) =>
          report(hostId, start + i * 600_000, gauge("kept", i), gauge("wrong", 100 + i)),
        );
        await subject.write(...reports);
      }
      if (isPacked) await subject.store.pack(t0 + 100 * blockMs);
    };
    const state = isPacked ? "packed" : "unpacked";

    claim(
      `deletes a whole ${state} series from reads, lists, last values and exports (P9)`,
      async (store) => {
        await fill();
        await store.deleteSamples({ selectors: [[named("wrong"), ofHost("h")]], range: allTime });
        await checkEachState(async (after) => {
          const points = await readPoints(after, { hostId: "h", ...everything });
          expect(Object.keys(points)).toEqual(["kept"]);
          expect(points.kept).toHaveLength(30);
          for (const selector of [{}, { range: everything }])
            expect(await seriesKeys(after, selector)).toEqual({ h: ["kept"], other: ["kept", "wrong"] });
          expect((await after.latest(["h"]))[0]!.samples.map(({ name }) => name)).toEqual(["kept"]);
          expect((await after.metrics({})).map(({ series }) => series)).toEqual([2, 1]);
          for (const { bytes } of await collect(after.exportPartition({ hostId: "h", blockStartMs: start })))
            expect(Buffer.from(bytes).includes("wrong")).toBe(false);
        });
      },
    );

    claim(
      `deletes a range of ${state} samples with both of its ends, and moves the last value back`,
      async (store) => {
        await fill();
        const range = { startMs: start + 2 * 600_000, endMs: start + 29 * 600_000 };
        await store.deleteSamples({ selectors: [[named("wrong")], [named("absent")]], range });
        await checkEachState(async (after) => {
          const { wrong, kept } = await readPoints(after, { hostId: "h", ...everything });
          expect(wrong!.map(([, value]) => value)).toEqual([100, 101]);
          expect(kept).toHaveLength(30);
          expect((await after.latest(["h"]))[0]!.samples).toMatchObject([
            { name: "kept", value: 29 },
            { name: "wrong", value: 101, timestampMs: start + 600_000 },
          ]);
        });
      },
    );

    claim(
      `keeps what is written after a delete of ${state} samples, with equal or smaller values (P9)`,
      async (store) => {
        await fill();
        await store.deleteSamples({ selectors: [[named("wrong")]], range: allTime });
        await subject.write(report("h", start, gauge("kept", 0), gauge("wrong", 100)));
        await subject.write(report("h", start + 600_000, gauge("wrong", -1)));
        await checkEachState(async (after) => {
          const { wrong } = await readPoints(after, { hostId: "h", ...everything });
          expect(wrong!.map(([, value]) => value)).toEqual([100, -1]);
          expect((await after.latest(["h"]))[0]!.samples[1]).toMatchObject({ name: "wrong", value: -1 });
        });
      },
    );
  }

  claim("deletes from the current hour, and stores the next reports of the same series", async (store) => {
    const nowMs = subject.now();
    const at = (ms: number) =>
      report("h", nowMs + ms, gauge("kept", ms), gauge("wrong", ms, { instance: "i" }));
    for (const ms of [0, 1, 2]) await subject.write(at(ms));
    await store.deleteSamples({ selectors: [[named("wrong")]], range: allTime });
    expect(await seriesKeys(store, {})).toEqual({ h: ["kept"] });
    for (const ms of [2, 3]) await subject.write(at(ms));
    const points = await readPoints(store, { hostId: "h", ...everything });
    expect(Object.values(points).map(({ length }) => length)).toEqual([4, 2]);
    expect((await store.latest(["h"]))[0]!.samples).toMatchObject([{ value: 3 }, { value: 3 }]);
  });

  claim("deletes the samples that a trim has kept of a removed series or host", async (store) => {
    const cutoffMs = t0 + 1;
    await subject.write(report("gone", t0, gauge("a", 1)), report("h", t0, gauge("a", 1)));
    await subject.write(report("h", cutoffMs, gauge("b", 2)));
    expect(await store.trim(cutoffMs)).toMatchObject({ hostsRemoved: 1, seriesRemoved: 2 });
    await store.deleteSamples({ selectors: [[named("a")]], range: allTime });
    expect(await readPoints(store, { hostId: "gone", ...allTime })).toEqual({});
    expect(await readPoints(store, { hostId: "h", ...allTime })).toEqual({ b: [[cutoffMs, 2, 0]] });
  });

  claim("does not count deleted series against the limit of a host", async () => {
    const store = await subject.open({ maxSeriesPerHost: 2 });
    await writeTo(store, [report("h", t0, gauge("a", 1), gauge("b", 1))]);
    expect(await store.write([report("h", t0 + 1, gauge("c", 1))])).toMatchObject([{ status: "rejected" }]);
    await store.deleteSamples!({ selectors: [[named("b")]], range: allTime });
    await writeTo(store, [report("h", t0 + 1, gauge("a", 1), gauge("c", 1))]);
  });

  claim("removes a host with its last series, unless it has metadata and is not named", async (store) => {
    const hostIds = ["bare", "described", "named"];
    for (const hostId of hostIds) await subject.write(report(hostId, t0, gauge("a", 1)));
    for (const hostId of ["described", "named", "silent"]) await store.setMetadata(hostId, { os: "linux" });
    await store.deleteSamples({
      selectors: [[]],
      range: allTime,
      removedHostIds: ["named", "silent", "unknown"],
    });
    await checkEachState(async (after) => {
      expect(await after.hosts({ limit: 10 })).toEqual([
        { hostId: "described", lastSeenMs: 0, series: 0, metadata: { os: "linux" } },
      ]);
      expect(await after.latest(hostIds)).toEqual([]);
    });
  });

  claim("deletes nothing for an invalid matcher, an empty range, or no selector", async (store) => {
    await subject.write(report("h", t0, gauge("a", 1)));
    const before = await contentsOf(store, ["h"]);
    const invalid: Matcher = { label: "x", type: "=~", value: "(" };
    await expect(store.deleteSamples({ selectors: [[], [invalid]], range: allTime })).rejects.toMatchObject({
      code: "STORE_MATCHER_INVALID",
    });
    await store.deleteSamples({ selectors: [[]], range: { startMs: t0 + 1, endMs: t0 - 1 } });
    await store.deleteSamples({ selectors: [], range: allTime });
    expect(await contentsOf(store, ["h"])).toEqual(before);
  });
}

function canDelete(store: MetricStore): store is MetricStore & Required<Pick<MetricStore, "deleteSamples">> {
  return store.deleteSamples !== undefined;
}
