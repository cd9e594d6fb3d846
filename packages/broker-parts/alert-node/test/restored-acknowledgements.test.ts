import { fingerprintOf } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import { continueAcknowledgements } from "../src/restored-acknowledgements.ts";

it.each([
  ["was cut off by the loss of the cluster", [10, 10], true],
  ["began again in the new cluster", [5, Number.NaN, 10, 80], true],
  ["has resolved, and fires again", [10, Number.NaN, 80], false],
  ["has resolved in the new cluster", [10, 80, Number.NaN, 90], false],
  ["is not in the history", [80], false],
])("an acknowledged alert that %s (%j) stays acknowledged: %s", async (_, starts, stays) => {
  const labels = Labels.from([["alertname", "Full"]]);
  const series = {
    labels: labels.with("__name__", "ALERTS_FOR_STATE"),
    values: Float64Array.from(starts),
    timestampsMs: Float64Array.from(starts, (_, i) => 20_000 * (i + 1)),
  };
  const source = { select: () => ReadableStream.from([[series]]) };
  const reads = {
    series: async () => ({ source, missing: () => [] }),
    limits: { samplesMax: 100, timeoutMs: 60_000 },
    draining: new AbortController().signal,
  };
  const items = [
    {
      fingerprint: fingerprintOf(labels),
      activeAtMs: 10_000,
      createdAtMs: 20_000,
      createdBy: "ann",
      comment: "",
    },
  ];
  const restored = await continueAcknowledgements(items, reads, 100_000);
  expect(restored[0]!.activeAtMs).toBe(stays ? 400_000 : 10_000);
});
