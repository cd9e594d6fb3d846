import { fragmentFromSamples, Kind } from "@mon/store";
import { expect, it } from "vitest";
import { ShownReport } from "../src/watcher.ts";

it("keeps its samples, though the sender's Buffer is used again", () => {
  const sample = { name: "up", labels: [], kind: Kind.gauge, flags: 0, value: 1 };
  const fragment = fragmentFromSamples("web-1", 1, [sample]);
  const bytes = Buffer.from(fragment.bytes);
  const shown = new ShownReport({ ...fragment, bytes });
  bytes.fill(0);
  expect(shown.samples).toEqual([sample]);
});
