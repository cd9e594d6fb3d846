import { create } from "@bufbuild/protobuf";
import { Code } from "@connectrpc/connect";
import { EditRuleRequestSchema } from "@mon/proto";
import { LocalLog, LocalPart } from "@mon/shared-state";
import { expect, it } from "vitest";
import { type AlertAgreement, openAgreement } from "../src/agreement.ts";
import { editRule } from "../src/edit-rule.ts";

const now = (): number => 0;

function addRule(agreement: AlertAgreement, query: string, forMs = 0n): Promise<void> {
  const rule = { name: "Down", query, forMs };
  return editRule(agreement, create(EditRuleRequestSchema, { file: "web", group: "web", rule }));
}

it("an invalid rule is the caller's mistake", async () => {
  const agreement = openAgreement(new LocalLog(() => undefined), now);
  const invalid = { code: Code.InvalidArgument };
  await expect(addRule(agreement, "up ==")).rejects.toMatchObject(invalid);
  await expect(addRule(agreement, "up", -1n)).rejects.toMatchObject(invalid);
  await expect(addRule(agreement, `${"(".repeat(20_000)}up${")".repeat(20_000)}`)).rejects.toMatchObject(
    invalid,
  );
});

it("a programming error in the log is not taken for a refusal", async () => {
  const propose = async (): Promise<void> => void new Array(-1);
  const agreement = openAgreement(
    { open: (part) => Object.assign(new LocalPart(part, undefined), { propose }) },
    now,
  );
  await expect(addRule(agreement, "up")).rejects.toThrow(RangeError);
});
