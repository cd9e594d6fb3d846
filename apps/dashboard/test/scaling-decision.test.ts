import { create } from "@bufbuild/protobuf";
import { ScalingDecisionSchema, ScalingProposalSchema } from "@mon/proto";
import { expect, it } from "vitest";
import { messages } from "../src/cluster/messages.ts";
import { signalText, whyOf } from "../src/cluster/scaling-decision.ts";

it("a decision lists every reason, and the requested number if a limit changed it", () => {
  const limited = create(ScalingDecisionSchema, { wanted: 12, desired: 9, reasons: ["AsWanted", "AtMax"] });
  expect(whyOf(limited, messages.en)).toBe("12 brokers requested; the load needs it; this is the maximum.");
  const plain = create(ScalingDecisionSchema, { wanted: 4, desired: 4, reasons: ["Manual"] });
  expect(whyOf(plain, messages.en)).toBe("The number was set manually.");
  const newer = create(ScalingDecisionSchema, { wanted: 4, desired: 4, reasons: ["FullMoon"] });
  expect(whyOf(newer, messages.en), "of a newer broker").toBe("FullMoon.");
});

it("a signal shows its value, its target, and the brokers that it requires", () => {
  const cpu = create(ScalingProposalSchema, { signal: "cpu", value: 0.9, target: 0.7, brokers: 4 });
  expect(signalText(cpu, messages.en).replaceAll("\u00a0", " ")).toBe("CPU 90.0 %, target 70.0 %: 4 brokers");
  const silent = create(ScalingProposalSchema, { signal: "memory", target: 0.75, missing: 1 });
  expect(signalText(silent, messages.en)).toBe("Memory: unknown; 1 broker did not report it");
});
