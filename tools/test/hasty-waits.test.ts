import { globSync, readFileSync } from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { hastyWaits } from "../checks/hasty-waits.ts";

const root = path.join(import.meta.dirname, "../..");

test("a wait without a bound of its own is found", () => {
  const text =
    "await vi.waitFor(done);\nawait vi.waitFor(done, waiting);\nawait page.waitFor();\nvi.waitUntil(done);";
  expect(hastyWaits("a.test.ts", text)).toEqual([1, 4]);
});

test("no test gives up after a second: `expect.poll` has a longer bound, and `vi.waitFor` needs one", () => {
  const files = globSync(
    ["{packages,packages/broker-parts,packages/support,apps}/*/test/**/*.{ts,tsx}", "tools/test/**/*.ts"],
    { cwd: root },
  );
  const found = files.flatMap((file) =>
    hastyWaits(file, readFileSync(path.join(root, file), "utf8")).map((line) => `${file}:${line}`),
  );
  expect(found).toEqual([]);
});
