import { chmodSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { makeDirectory } from "../src/node/make-directory.ts";
import { restrictDirectory } from "../src/node/restrict-directory.ts";

it.each([
  [0o755, 0o750],
  [0o2777, 0o2770],
  [0o700, 0o700],
  [0o1777, 0o1777],
])("changes the mode %d of a directory to %d", async (before, after) => {
  await using temp = await TempDirectory.create();
  const path = join(temp.path, "data");
  restrictDirectory(path);
  makeDirectory(path);
  expect(statSync(path).mode & 0o777).toBe(0o700);
  chmodSync(path, before);
  restrictDirectory(path);
  expect(statSync(path).mode & 0o7777).toBe(after);
});
