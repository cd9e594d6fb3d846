import { create } from "@bufbuild/protobuf";
import { ScalingDecisionSchema, ScalingProposalSchema } from "@mon/proto";
import { expect, it } from "vitest";
import { signalText, whyOf } from "../src/cluster/scaling-decision.ts";

it("a decision says what was asked for when a limit changed it, and every reason", () => {
  const limited = create(ScalingDecisionSchema, { wanted: 12, desired: 9, reasons: ["AsWanted", "AtMax"] });
  expect(whyOf(limited)).toBe("12 brokers asked for; the load needs it; this is the maximum.");
  const plain = create(ScalingDecisionSchema, { wanted: 4, desired: 4, reasons: ["Manual"] });
  expect(whyOf(plain)).toBe("The number was set manually.");
  const newer = create(ScalingDecisionSchema, { wanted: 4, desired: 4, reasons: ["FullMoon"] });
  expect(whyOf(newer), "of a newer broker").toBe("FullMoon.");
});

it("a signal says what it was, what it is to be, and what it asked for", () => {
  const cpu = create(ScalingProposalSchema, { signal: "cpu", value: 0.9, target: 0.7, brokers: 4 });
  expect(signalText(cpu).replaceAll("\u00a0", " ")).toBe("Processor time 90.0 %, aimed at 70.0 %: 4 brokers");
  const silent = create(ScalingProposalSchema, { signal: "memory", target: 0.75, missing: 1 });
  expect(signalText(silent)).toBe("Memory: not known; 1 broker did not say");
});
