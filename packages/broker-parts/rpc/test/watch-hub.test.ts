import { fragmentFromSamples } from "@mon/store";
import { expect, it } from "vitest";
import { columnFragmentOf } from "../../../../tools/harness/column-fragment.ts";
import { WatchHub } from "../src/watch-hub.ts";

it("a watcher gets a report for each row of columns", async () => {
  const hub = new WatchHub();
  const sightings = hub.watch(["web-1"], [], new AbortController().signal);
  const next = sightings.next();
  hub.show([
    columnFragmentOf([1, 2].map((value) => fragmentFromSamples("web-1", value, [{ name: "up", value }]))),
  ]);
  expect((await next).value.reports).toMatchObject([
    { timestampMs: 1n, samples: [{ value: 1 }] },
    { timestampMs: 2n, samples: [{ value: 2 }] },
  ]);
  await sightings.return(undefined);
});
