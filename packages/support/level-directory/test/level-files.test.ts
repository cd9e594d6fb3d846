import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { examine } from "@mon/leveldb-check/internal";
import { Level } from "level";
import { expect, it } from "vitest";
import { levelFiles } from "../src/level-files.ts";
import { rootOf } from "../src/root-error.ts";
import { temporaryDirectory } from "./directory.ts";

it("a LevelDB on a disk is examined through them", async () => {
  const directory = await temporaryDirectory();
  const level = new Level(directory);
  await level.put("greeting", "hello, world".repeat(100_000));
  await level.close();
  const options = { mark: Buffer.from("world"), mayBeNew: false };
  let checked = 0;
  const files = levelFiles(directory, async (bytes) => {
    checked += bytes;
  });
  expect((await examine(files, options)).bytes).toBeGreaterThan(1_200_000);
  expect(checked).toBeGreaterThan(1_200_000);
  expect((await examine(levelFiles(directory), options)).tornBytes).toBe(0);
});

it("a file gives the bytes that were asked for, or fails where it has fewer", async () => {
  const directory = await temporaryDirectory();
  await writeFile(join(directory, "000001.ldb"), "0123456789");
  const file = await levelFiles(directory).open("000001.ldb");
  expect(file.bytes).toBe(10);
  expect(String(await file.read(2, 5))).toBe("23456");
  await expect(file.read(8, 3)).rejects.toThrow("the file ends before byte 11");
  await file.close();
});

it("the innermost code of an error is its root", () => {
  const inner = Object.assign(new Error("no space left"), { code: "ENOSPC" });
  const middle = Object.assign(new Error("cannot open"), { code: "LEVEL_IO_ERROR", cause: inner });
  expect(rootOf(new Error("outer", { cause: middle }))).toEqual({ code: "ENOSPC", message: "no space left" });
  expect(rootOf("text")).toEqual({ code: "", message: "text" });
});
