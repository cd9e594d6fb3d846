import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { Matcher } from "@mon/store";
import { SegmentFile } from "@mon/store-engine/internal";
import { expect, it, vi } from "vitest";
import { collect, report } from "./contents.ts";
import { flushAll, openStore, t0, temporaryDirectory } from "./directory.ts";

const range = { startMs: t0, endMs: t0 + 60_000 };
const named = (value: string): Matcher => ({ label: "__name__", type: "=~", value });
/** The samples of the host `n`. Each host has its own timestamps. */
const samplesOf = (name: string, n: number) => `h${n} ${name} ${n},${n + 10_000} ${n},${n + 1}`;

/** A store in which 600 hosts have `load`, three have `backups`, and one has `raft_term`. */
async function fleet() {
  const clock = { nowMs: t0 };
  const directory = await temporaryDirectory();
  const store = await openStore(directory, { now: () => clock.nowMs });
  for (const step of [0, 1]) {
    const valuesOf = (n: number) => ({
      load: n + step,
      ...(n % 200 === 150 && { backups: n + step }),
      ...(n === 7 && { raft_term: n + step }),
    });
    await store.write(
      Array.from({ length: 600 }, (_, n) => report(`h${n}`, t0 + n + step * 10_000, valuesOf(n))),
    );
  }
  await flushAll(store);
  const select = async (...matchers: Matcher[]) =>
    (await collect(store.select({ range, matchers }))).flatMap(({ hostId, runs, missing }) => [
      ...missing,
      ...runs.map(
        (run) => `${hostId} ${run.series.name} ${run.timestampsMs.map((ms) => ms - t0)} ${run.values}`,
      ),
    ]);
  const idle = async () => {
    await store.pack(Number.POSITIVE_INFINITY);
    clock.nowMs += 120_000;
    await store.pack(Number.POSITIVE_INFINITY);
  };
  return { store, directory, select, idle };
}

it("reads a metric of few hosts again without the directory, and a common one with it", async () => {
  const { select, idle } = await fleet();
  const expected = [150, 350, 550].map((n) => samplesOf("backups", n));
  expect(await select(named("backups"))).toEqual(expected);
  expect(await select(named("load"))).toHaveLength(600);
  await idle();
  using directory = vi.spyOn(SegmentFile.prototype, "directory");
  expect(await select(named("backups"))).toEqual(expected);
  expect(directory).not.toHaveBeenCalled();
  expect(await select(named("load"))).toHaveLength(600);
  expect(directory).toHaveBeenCalled();
});

it("does not apply the other conditions of the first selector to later ones", async () => {
  const { select } = await fleet();
  const both = named("backups|raft_term");
  const onHost = (value: string): Matcher => ({ label: "__host__", type: "=", value });
  const first = await select(both, onHost("h350"), { label: "__name__", type: "!=", value: "raft_term" });
  expect(first).toEqual([samplesOf("backups", 350)]);
  using directory = vi.spyOn(SegmentFile.prototype, "directory");
  expect(await select(both, onHost("h7"))).toEqual([samplesOf("raft_term", 7)]);
  expect(await select(both)).toHaveLength(4);
  expect(directory).not.toHaveBeenCalled();
});

it("hides samples that are deleted after the excerpt was made", async () => {
  const { store, select } = await fleet();
  await select(named("backups"));
  await store.deleteSamples({ selectors: [[{ label: "__host__", type: "=", value: "h350" }]], range });
  expect(await select(named("backups"))).toEqual([150, 550].map((n) => samplesOf("backups", n)));
});

it("names the loss of a segment that has an excerpt", async () => {
  const { directory, select, idle } = await fleet();
  await select(named("backups"));
  await idle();
  await rm(join(directory, "segments"), { recursive: true });
  const answer = await select(named("backups"));
  expect(answer).not.toEqual([]);
  for (const line of answer) expect(line).toContain("may be missing");
});
