import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import { completeLabels } from "../src/inspect/complete-labels.ts";

it("takes the labels of a real alert when several match, and names the choices", async () => {
  const active = ["db", "web"].map((team) => ({
    labels: Labels.from(Object.entries({ alertname: "DiskFull", team })),
    annotations: new Map<string, string>(),
  }));
  const known = { active, rules: [], targetLabels: async () => Labels.empty };
  const { labels, notes } = await completeLabels([["alertname", "DiskFull"]], known);
  expect(labels.get("team")).toBe("db");
  expect(notes.join("\n")).toMatch(/2 active alerts match.*add team=db or team=web/s);
});
