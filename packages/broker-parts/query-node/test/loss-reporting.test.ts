import { StoreSource } from "@mon/query";
import { MemoryStore } from "@mon/store";
import { allTime } from "@mon/store/internal";
import { expect, it } from "vitest";
import { reportingLosses } from "../src/queries/loss-reporting.ts";

it("a query warns once of a loss that each broker of a shared Redis has described", () => {
  const reasons = [1, 3, 2].map(
    (second) =>
      `redis at 127.0.0.1:1 came back with an older copy of its data: samples from 2026-01-01T00:00:00.000Z to 2026-01-01T00:00:0${second}.000Z may be missing`,
  );
  const source = {
    view: () => ({ ...new StoreSource(new MemoryStore()).view(), missing: new Set(reasons) }),
  };
  const view = reportingLosses(source, {
    ofData: [{ id: "a" } as never],
    reasonsIn: () => reasons,
  }).view();
  view.noteLosses(allTime);
  expect([...view.missing]).toEqual([reasons[1]]);
});
