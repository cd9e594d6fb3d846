import type { AgreedDelete } from "@mon/cluster";
import type { Deletion } from "@mon/store";
import type { DeleteMark } from "@mon/store/internal";
import { allTime } from "@mon/store/internal";
import { expect, it } from "vitest";
import { DeleteApplier } from "../src/delete-applier.ts";
import { RingView } from "../src/ring-view.ts";
import { ringsOf } from "./support.ts";

function deleteAt(epoch: number, pending: readonly string[]): AgreedDelete {
  const selectors = [[{ label: "__name__", type: "=", value: `m${epoch}` } as const]];
  return { id: `${epoch}`, epoch, deletion: { selectors, range: allTime }, pending };
}

/** The broker `a`, in a cluster that has dropped the delete of epoch 2, and keeps those of 3 to 5. */
function broker(deleteMark: DeleteMark | undefined) {
  const kept = [deleteAt(3, []), deleteAt(4, ["a"]), deleteAt(5, ["a", "b"])];
  const book = new RingView({ ...ringsOf("ab", 5), deletes: { kept, droppedEpoch: 2 } });
  const deleted: string[] = [];
  const store = {
    deleteMark,
    async deleteSamples({ selectors }: Deletion, mark: DeleteMark) {
      deleted.push(...selectors.flat().map(({ value }) => value));
      store.deleteMark = mark;
    },
  };
  return { book, deleted, applier: new DeleteApplier({ nodeId: "a", clusterId: () => "c1", store, book }) };
}

it.each([
  ["that was away applies what it has missed", { clusterId: "c1", epoch: 2 }, ["m3", "m4", "m5"]],
  ["that crashed before it confirmed applies nothing twice", { clusterId: "c1", epoch: 4 }, ["m5"]],
  ["that is new skips the deletes from before it was a member", undefined, ["m4", "m5"]],
  ["of another cluster counts as new", { clusterId: "c0", epoch: 9 }, ["m4", "m5"]],
])("a store %s (R36)", async (_, mark, expected) => {
  const { applier, book, deleted } = broker(mark);
  expect(book.isInStep).toBe(false);
  await applier.step();
  await applier.step();
  expect([deleted, book.isInStep]).toEqual([expected, true]);
});

it("a store takes writes once it has begun the last delete, and until that fails (R36)", async () => {
  const book = new RingView({
    ...ringsOf("ab", 5),
    deletes: { kept: [deleteAt(4, ["a"]), deleteAt(5, ["a"])], droppedEpoch: 0 },
  });
  const seen: boolean[][] = [];
  const store = {
    deleteMark: { clusterId: "c1", epoch: 3 },
    async deleteSamples(_: Deletion, { epoch }: DeleteMark, onBegun: () => void) {
      const before = book.takesWrites;
      onBegun();
      seen.push([before, book.takesWrites, book.isInStep]);
      if (epoch === 5) throw new Error("the disk is full");
    },
  };
  const applier = new DeleteApplier({ nodeId: "a", clusterId: () => "c1", store, book });
  await expect(applier.step()).rejects.toThrow("the disk is full");
  expect(seen).toEqual([
    [false, false, false],
    [false, true, false],
  ]);
  expect(book.takesWrites).toBe(false);
});

it("a store that has missed a delete which the cluster has dropped is not used (R36)", async () => {
  const { applier, book } = broker({ clusterId: "c1", epoch: 1 });
  await expect(applier.step()).rejects.toThrow("empty its data directory");
  expect(book.isInStep).toBe(false);
});
