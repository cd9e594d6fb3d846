import type { Matcher } from "@mon/store";
import { FoundExtents, SegmentFile } from "@mon/store-engine/internal";
import { expect, it, vi } from "vitest";
import { report } from "./contents.ts";
import { flushAll, openStore, t0, temporaryDirectory } from "./directory.ts";

const dayMs = 86_400_000;
const range = { startMs: t0 - 3 * dayMs, endMs: t0 };

/** Three days in segments and one in the head. The second day has no new host. */
async function fourDays() {
  const store = await openStore(await temporaryDirectory());
  for (const [day, hostIds] of ["ab", "ab", "abc", "ad"].entries()) {
    const values = { load: 1, memory: 2, ...(day === 2 && { swap: 3 }) };
    await store.write([...hostIds].map((hostId) => report(hostId, range.startMs + day * dayMs, values)));
    if (day === 2) await flushAll(store);
  }
  return async (...matchers: Matcher[]) =>
    (await store.targets({ range, matchers }))!.map(({ hostId }) => hostId).sort();
}

it("lists targets without keeping extents, and loads no index of a segment without new targets", async () => {
  const list = await fourDays();
  using extents = vi.spyOn(FoundExtents.prototype, "add");
  using indexes = vi.spyOn(SegmentFile.prototype, "groups");
  expect(await list()).toEqual(["a", "b", "c", "d"]);
  expect(extents).not.toHaveBeenCalled();
  expect(indexes).toHaveBeenCalledTimes(2);
});

it("lists a target whose matching series is only in a later segment", async () => {
  const list = await fourDays();
  expect(await list({ label: "__name__", type: "=~", value: "sw.*" })).toEqual(["a", "b", "c"]);
});
