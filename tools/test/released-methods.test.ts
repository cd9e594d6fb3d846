import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { readWorkspaces } from "../checks/workspace.ts";
import { root } from "../setup.mjs";

const fixtures = path.join(import.meta.dirname, "fixtures/declarations");
const sources = new Map(
  readWorkspaces(root).flatMap(({ folder, manifest: { name, exports = {} } }) =>
    Object.entries(exports).map(([subpath, targets]) => [
      path.posix.join(name, subpath),
      path.join(root, folder, targets["@mon/source"] ?? ""),
    ]),
  ),
);

test("each released method is still a method, so that subclasses can override it", {
  timeout: 300_000,
}, async () => {
  const lines = fs.readdirSync(fixtures).flatMap((release) =>
    fs
      .readFileSync(path.join(fixtures, release, "methods.txt"), "utf8")
      .trimEnd()
      .split("\n"),
  );
  expect(lines.length).toBeGreaterThan(100);
  const lost = new Set<string>();
  for (const line of new Set(lines)) {
    const [subpath = "", name = "", ...methods] = line.split(" ");
    const { prototype } = (await import(sources.get(subpath)!))[name];
    for (const method of methods) if (!isMethod(prototype, method)) lost.add(`${subpath} ${name}.${method}`);
  }
  expect([...lost]).toEqual([]);
});

function isMethod(prototype: object | null, name: string): boolean {
  if (prototype === null) return false;
  const own = Object.getOwnPropertyDescriptor(prototype, name);
  return own === undefined
    ? isMethod(Object.getPrototypeOf(prototype), name)
    : typeof own.value === "function";
}
