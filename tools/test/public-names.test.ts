import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { publicLibraryFolders } from "../build/workspaces.mjs";
import { hiddenTypes, publicNames } from "../checks/public-names.ts";
import { TempDirectory } from "../harness/temp-directory.ts";
import { root } from "../setup.mjs";

test("each public name is in its README, or is a type that a documented name needs", {
  timeout: 60_000,
}, () => {
  const names = publicNames(publicLibraryFolders(root).map((folder) => path.join(root, folder)));
  expect(names).toContainEqual({ from: "@mon/hashring", name: "createRing", reason: "documented" });
  const stray = names
    .filter(({ reason }) => reason === undefined)
    .map(({ from, name }) => `${from}: ${name}`);
  expect(stray, "document these names, or move them to src/internal.ts").toEqual([]);
});

test("the types in a documented signature can be imported", { timeout: 60_000 }, () => {
  expect(hiddenTypes(publicLibraryFolders(root).map((folder) => path.join(root, folder)))).toEqual([]);
});

test("code, private members and prose do not make a name public", async () => {
  await using temp = await TempDirectory.create();
  const files = {
    "package.json": JSON.stringify({
      name: "@mon/a",
      type: "module",
      exports: { ".": {}, "./internal": {} },
    }),
    "README.md": "Create a `Pool`. It has a helper.",
    "src/internal.ts": "export const forSiblings = 1;",
    "src/index.ts": `
      export interface Limits { max: number }
      export interface Options { limits: Limits }
      export interface Slot { id: number }
      export interface Local { id: number }
      export function helper(): void {}
      export class Pool {
        #slots: Slot[] = [];
        constructor(options: Options) { const local: Local = { id: 1 }; helper(); }
      }`,
  };
  fs.mkdirSync(path.join(temp.path, "src"));
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(path.join(temp.path, name), text);
  expect(
    Object.fromEntries(publicNames([temp.path]).map(({ name, reason }) => [name, reason])),
  ).toStrictEqual({
    Pool: "documented",
    Options: "needed",
    Limits: "needed",
    Slot: undefined,
    Local: undefined,
    helper: undefined,
  });
});
