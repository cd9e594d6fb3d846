import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { OwnAgreement } from "../src/agreement.ts";

it("does not apply a change that it could not write", async () => {
  const root = mkdtempSync(join(tmpdir(), "mon-agreement-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const file = join(root, "missing", "alerts.json");
  const agreement = new OwnAgreement(file, () => 0);

  await expect(agreement.propose({ type: "putRules", name: "a", text: "groups: []" })).rejects.toThrow(
    "ENOENT",
  );
  expect([...agreement.machine.rules.keys()]).toEqual([]);

  mkdirSync(join(root, "missing"));
  await agreement.propose({ type: "putRules", name: "b", text: "groups: []" });
  expect([...agreement.machine.rules.keys()]).toEqual(["b"]);
  expect(readFileSync(file, "utf8")).toBe(agreement.machine.text);
});
