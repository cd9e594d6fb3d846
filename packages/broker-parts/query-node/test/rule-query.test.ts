import { Labels } from "@mon/promql";
import { unmovedReason } from "@mon/store/internal";
import { expect, it } from "vitest";
import { heldWhileMigrating, type RuleResult } from "../src/queries/rule-query.ts";

it("a rule fires for no absence while its samples are being migrated (P17)", () => {
  const samples = [{ labels: Labels.from([]), value: 1 }];
  const absent: RuleResult = {
    samples,
    missing: ["b: it is down"],
    hasData: false,
    cost: { samples: 0, cpuMs: 1 },
  };
  expect(heldWhileMigrating(absent)).toEqual(absent);
  const missing = [unmovedReason("the samples")];
  expect(heldWhileMigrating({ ...absent, missing })).toMatchObject({ samples: [], missing, hasData: true });
});
