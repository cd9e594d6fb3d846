import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { BoardBackup, BoardFile } from "../src/index.ts";

const create = { atMs: 1, change: { type: "create", content: { name: "Shop", charts: [] } } } as const;

it("does not overwrite an unreadable file, and works again once it is removed", async () => {
  await using temp = await TempDirectory.create();
  const path = join(temp.path, "boards.json");
  await writeFile(path, '{"version":1,');
  const file = new BoardFile(path);
  await expect(file.propose(create)).rejects.toThrow(`could not read ${path}: the boards are not valid JSON`);
  expect(await readFile(path, "utf8")).toBe('{"version":1,');
  const logger = { error: vi.fn() };
  expect(new BoardBackup(file, logger).save()).toBeUndefined();
  expect(logger.error).toHaveBeenCalledOnce();

  await rm(path);
  await file.propose(create);
  expect(new BoardFile(path).state.boards).toMatchObject([{ name: "Shop" }]);
});

it("does not apply a change that it could not write", async () => {
  await using temp = await TempDirectory.create();
  const path = join(temp.path, "boards.json");
  await mkdir(`${path}.pending`);
  const file = new BoardFile(path);
  await expect(file.propose(create)).rejects.toThrow(`could not write ${path}`);
  expect(file.state.boards).toEqual([]);
});

it("has backup methods that subclasses can override, and callers can pass on", () => {
  class Marked extends BoardBackup {
    override save(): string {
      return `marked ${super.save()}`;
    }
  }
  class Replaced extends BoardBackup {
    override readonly save = (): string => "replaced";
  }
  const saves = [BoardBackup, Marked, Replaced].map(
    (Backup) => new Backup(new BoardFile(undefined), { error() {} }).save,
  );
  expect(saves.map((save) => save())).toEqual([undefined, "marked undefined", "replaced"]);
});
