import type { Alert } from "@mon/alerts";
import { Labels } from "@mon/promql";

/** The alert of `monctl alert send-test`. It has the labels and annotations that templates commonly use. */
export function testAlert(nodeId: string, nowMs: number): Alert {
  return {
    labels: Labels.from([
      ["alertname", "MonTest"],
      ["instance", nodeId],
      ["severity", "info"],
    ]),
    annotations: new Map([
      ["summary", `this is a test message from broker ${nodeId}`],
      ["description", "An operator ran monctl alert send-test. No action is needed."],
    ]),
    state: "firing",
    value: 1,
    activeAtMs: nowMs,
    firedAtMs: nowMs,
    keepFiringSinceMs: undefined,
    resolvedAtMs: undefined,
    notifiedAtMs: undefined,
  };
}
