import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { LocalPart } from "../src/local-log.ts";
import { boardsPart } from "../src/parts/boards.ts";

const create = { atMs: 1, change: { type: "create", content: { name: "Shop", charts: [] } } } as const;

it("does not apply a change that it could not write", async () => {
  await using temp = await TempDirectory.create();
  const path = join(temp.path, "boards.json");
  await mkdir(`${path}.pending`);
  const file = new LocalPart(boardsPart, path);
  await expect(file.propose(create)).rejects.toThrow(`could not write ${path}`);
  expect(file.state.boards).toEqual([]);
});
