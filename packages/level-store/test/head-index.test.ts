import { fragmentFromSamples, Kind, type Matcher } from "@mon/store";
import { GenerationIndex, PartFilter } from "@mon/store-engine/internal";
import { expect, it, vi } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { LevelStore } from "../src/index.ts";

const t0 = 1_767_225_600_000;
const is = (label: string, value: string): Matcher => ({ label, type: "=", value });

it("touches only the series of the hosts that a selector matches, and indexes only what is new", async () => {
  await using directory = await TempDirectory.create();
  await using store = new LevelStore({ directory: directory.path, now: () => t0 });
  await store.open();
  const report = (hostId: string, name: string) =>
    fragmentFromSamples(hostId, t0, [
      { name, labels: [{ name: "instance", value: `${hostId}:9100` }], value: 1, kind: Kind.gauge, flags: 0 },
    ]);
  await store.write(Array.from({ length: 50 }, (_, i) => report(`h${i}`, "load")));
  using select = vi.spyOn(PartFilter.prototype, "mayWantWith");
  using extend = vi.spyOn(GenerationIndex.prototype, "add");
  const find = async (...matchers: Matcher[]) => {
    vi.clearAllMocks();
    const hostIds: string[] = [];
    for await (const { hostId } of store.select({ matchers, range: { startMs: t0, endMs: t0 } }))
      hostIds.push(hostId);
    return { hostIds, touched: select.mock.calls.length, indexed: extend.mock.calls.length };
  };

  expect(await find(is("__name__", "load"), is("instance", "h7:9100"))).toEqual({
    hostIds: ["h7"],
    touched: 1,
    indexed: 50,
  });
  expect(await find({ label: "instance", type: "=~", value: "h8:.*" })).toEqual({
    hostIds: ["h8"],
    touched: 1,
    indexed: 0,
  });
  await store.write([report("h9", "rare")]);
  expect(await find(is("__name__", "rare"))).toEqual({ hostIds: ["h9"], touched: 1, indexed: 1 });
});
