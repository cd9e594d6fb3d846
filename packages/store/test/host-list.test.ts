import { expect, it, vi } from "vitest";
import { Catalogue } from "../src/catalogue/catalogue.ts";
import { listHosts } from "../src/catalogue/host-list.ts";
import { OrderedIds } from "../src/catalogue/ordered-ids.ts";

const hosts = 1_020;

/** Host `hN` was last seen at the time N. */
function withEvictedHosts() {
  const catalogue = new Catalogue();
  for (let i = 0; i < hosts; i++)
    catalogue.evicted.add({ hostId: `h${i}`, lastSeenMs: i, firstSeenMs: 0, oldestMs: i, series: 0 }, []);
  return catalogue;
}

function idsSince(catalogue: Catalogue, seenSinceMs: number) {
  const ids: string[] = [];
  for (;;) {
    const page = listHosts(catalogue, { limit: 7, seenSinceMs, after: ids.at(-1) ?? "" });
    if (page.length === 0) return ids;
    ids.push(...page.map(({ hostId }) => hostId));
  }
}

it.each([0, 1, 40, 500])("lists the %i evicted hosts that were seen last, in order", (recent) => {
  const expected = Array.from({ length: recent }, (_, i) => `h${hosts - 1 - i}`).sort();
  expect(idsSince(withEvictedHosts(), hosts - recent)).toEqual(expected);
});

it("does not look up the hosts that have left", () => {
  const catalogue = withEvictedHosts();
  const lookUp = vi.spyOn(catalogue.evicted, "isWithin");
  idsSince(catalogue, hosts - 40);
  expect(lookUp).toHaveBeenCalledTimes(40);
});

it("lists a host that was seen again after its eviction", () => {
  const catalogue = withEvictedHosts();
  catalogue.evicted.see("h5", 9_000);
  expect(idsSince(catalogue, 9_000)).toEqual(["h5"]);
});

it("does not accumulate the ids that come and go between two listings", () => {
  const known = new Set<string>();
  const isKnown = vi.fn((id: string) => known.has(id));
  const ids = new OrderedIds(isKnown);
  for (let i = 0; i < 10_000; i++) {
    known.add(`h${i % 3}`);
    ids.add(`h${i % 3}`);
    known.delete(`h${(i + 1) % 3}`);
    ids.drop();
  }
  isKnown.mockClear();
  expect(ids.all()).toEqual([...known].sort());
  expect(isKnown.mock.calls.length).toBeLessThan(2_000);
});

it("lists a prefix of a changing fleet without sorting all its ids again", () => {
  const known = new Set(["own-1", "own-3", "z", ...Array.from({ length: 5_000 }, (_, i) => `h${i}`)]);
  const isKnown = vi.fn((id: string) => known.has(id));
  const ids = new OrderedIds(isKnown);
  for (const id of known) ids.add(id);
  ids.all();
  known.delete("own-3");
  ids.drop();
  for (const id of ["own-2", "own-1", "own-0", "h5000"]) {
    known.add(id);
    ids.add(id);
  }
  expect(ids.including("own-")).toEqual(["own-0", "own-1", "own-2"]);
  expect(isKnown.mock.calls.length).toBeLessThan(10);
  expect(ids.including("h")).toEqual([...known].sort());
});
