import type { SelectRequest } from "@mon/promql";
import { type QuerySource, StoreSource } from "@mon/query";
import { fragmentFromSamples, Kind, MemoryStore, type TimeRange } from "@mon/store";
import { expect, it, vi } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { OwnCopyReads, type RuleRound } from "../src/series/own-copy-reads.ts";

const atMs = 1_700_000_000_000;
const minuteMs = 60_000;

/** Returns a view whose only series has its host's id as `instance`, with a sample now and one ten minutes ago. */
async function viewOf(hostId: string) {
  const store = new MemoryStore();
  await store.open();
  const sample = { name: "up", labels: [], kind: Kind.gauge, value: 1, flags: 0 };
  await store.write(
    [atMs - 10 * minuteMs, atMs].map((timeMs) => fragmentFromSamples(hostId, timeMs, [sample])),
  );
  return new StoreSource(store).view();
}

async function setUp() {
  const union = { ...(await viewOf("union")), shares: async () => [] };
  const copy = { view: await viewOf("own"), completeFromMs: 0, keptFromMs: 0, isCurrent: vi.fn(() => true) };
  const compared: TimeRange[] = [];
  const source: QuerySource = {
    view: () => union,
    async openOwnCopy(range) {
      compared.push(range);
      return copy;
    },
  };
  return { reads: new OwnCopyReads(source), copy, compared };
}

function roundAt(timeMs: number, ...written: string[]): RuleRound {
  return {
    atMs: timeMs,
    written: new Set(written),
    signal: new AbortController().signal,
    onOwnCopy: () => {},
  };
}

function last(minutes: number, more: Partial<SelectRequest> = {}): SelectRequest {
  const matchers = [{ label: "__name__", type: "=", value: "up" }] as const;
  return { matchers, afterMs: atMs - minutes * minuteMs, untilMs: atMs, lastOnly: false, ...more };
}

/** Returns which copy a request reads, the number of its samples, and whether the read may be divided. */
async function read(reads: OwnCopyReads, round: RuleRound | undefined, request: SelectRequest) {
  const { source, shares } = await reads.open(round);
  const [series] = (await collect(source.select(request))).flat();
  const isDivided = (await shares?.([request], new AbortController().signal)) !== undefined;
  return [series!.labels.get("instance"), series!.values.length, isDivided];
}

it("compares the copies once for each round, in the longest range that rules have read", async () => {
  const { reads, compared } = await setUp();
  for (const round of [roundAt(atMs), roundAt(atMs)])
    for (const minutes of [20, 60, 30])
      expect(await read(reads, round, last(minutes))).toEqual(["own", 2, false]);
  expect(compared.map(({ startMs }) => (atMs - startMs) / minuteMs)).toEqual([20, 60, 60]);
});

it("reads all copies of what the comparison does not cover", async () => {
  const { reads, copy } = await setUp();
  copy.completeFromMs = atMs - 30 * minuteMs;
  const union = ["union", 2, true];
  expect(await read(reads, roundAt(atMs, "other"), last(30))).toEqual(["own", 2, false]);
  expect(await read(reads, roundAt(atMs), last(31))).toEqual(union);
  expect(await read(reads, roundAt(atMs - 1), last(20))).toEqual(union);
  expect(await read(reads, roundAt(atMs, "up"), last(20))).toEqual(union);
  expect(await read(reads, roundAt(atMs, "other"), last(20, { matchers: [] }))).toEqual(union);
  expect(await read(reads, undefined, last(20))).toEqual(union);
});

it("omits samples that are past their retention", async () => {
  const { reads, copy } = await setUp();
  copy.keptFromMs = atMs - minuteMs;
  expect(await read(reads, roundAt(atMs), last(20))).toEqual(["own", 1, false]);
});

it("reports a change of the ring during a read, and then reads all copies", async () => {
  const { reads, copy } = await setUp();
  const round = roundAt(atMs);
  const { source, missing } = await reads.open(round);
  await collect(source.select(last(20)));
  expect(missing()).toEqual([]);
  copy.isCurrent.mockReturnValue(false);
  expect(missing()).toHaveLength(1);
  expect(await read(reads, round, last(20))).toEqual(["union", 2, true]);
});
