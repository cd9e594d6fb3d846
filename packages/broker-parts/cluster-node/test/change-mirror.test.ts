import { ChangeLog } from "@mon/store/internal";
import { expect, it } from "vitest";
import { ChangeMirror, changesSince } from "../src/copies/change-mirror.ts";

const hourMs = 3_600_000;

it("has the changes of all members, and of everything when a member or the ring is another", async () => {
  const logs = new Map([
    ["a", new ChangeLog()],
    ["b", new ChangeLog()],
  ]);
  const mirror = new ChangeMirror();
  let last = 0;
  const firstChanged = async (epoch = 1) => {
    const log = await mirror.refresh({ epoch, nodeIds: ["a", "b"] }, async (id, mark) =>
      logs.has(id) ? changesSince(logs.get(id), mark) : Promise.reject(new Error("no answer")),
    );
    const firstMs = log?.firstChangedAfter(last, 0, 9 * hourMs);
    last = log?.last ?? last;
    return firstMs;
  };
  expect([await firstChanged(), await firstChanged()]).toEqual([0, Number.POSITIVE_INFINITY]);
  logs.get("b")!.note([{ timestampMs: 2 * hourMs + 1 }]);
  expect([await firstChanged(), await firstChanged()]).toEqual([2 * hourMs, Number.POSITIVE_INFINITY]);
  logs.delete("b");
  expect(await firstChanged()).toBeUndefined();
  logs.set("b", new ChangeLog());
  expect([await firstChanged(), await firstChanged(2), await firstChanged(2)]).toEqual([
    0,
    0,
    Number.POSITIVE_INFINITY,
  ]);
});
