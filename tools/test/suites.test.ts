import path from "node:path";
import { expect, test } from "vitest";
import { workspaceFolders } from "../build/workspaces.mjs";
import { declaredPrograms, hasEndToEndTests } from "../checks/runner/suites.mjs";
import { ensureTestPrograms, root } from "../setup.mjs";

const folders = workspaceFolders(root).map((folder) => path.join(root, folder));
const hashring = path.join(root, "packages/hashring");
const redisStore = path.join(root, "packages/redis-store");

test("a suite needs only the programs that its projects declare for it", () => {
  expect(declaredPrograms([hashring], "full")).toEqual([]);
  expect(declaredPrograms([hashring, redisStore], "unit")).toEqual(["redis"]);
  expect(declaredPrograms([hashring, redisStore], "full")).toEqual(["redis", "valkey"]);
});

test("a project that declares programs for end-to-end tests has such tests", () => {
  const declaring = folders.filter((folder) => declaredPrograms([folder], "e2e").length > 0);
  expect(declaring.filter(hasEndToEndTests)).toEqual(declaring);
  expect(hasEndToEndTests(hashring)).toBe(false);
});

test("npm test needs no program except Redis and OpenSSL", () => {
  expect(declaredPrograms(folders, "unit").sort()).toEqual(["openssl", "redis"]);
});

test("an unknown program is refused by its name", async () => {
  await expect(ensureTestPrograms(["reddis"])).rejects.toThrow(
    /^expected testPrograms to be .*, got reddis$/,
  );
});
