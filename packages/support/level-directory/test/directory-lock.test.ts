import { fork } from "node:child_process";
import { once } from "node:events";
import { readdir, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { DirectoryLock } from "../src/directory-lock.ts";
import { rootOf } from "../src/root-error.ts";
import { temporaryDirectory } from "./directory.ts";

async function codeOf(acquiring: Promise<DirectoryLock>): Promise<string> {
  return await acquiring.then(
    async (lock) => {
      await lock.release();
      return "acquired";
    },
    (error) => rootOf(error).code,
  );
}

it("one opener has it at a time, and the next when it was released", async () => {
  const directory = await temporaryDirectory();
  const lock = await DirectoryLock.acquire(directory);
  expect(await codeOf(DirectoryLock.acquire(directory))).toBe("LEVEL_LOCKED");
  await lock.release();
  await lock.release();
  expect(await codeOf(DirectoryLock.acquire(directory))).toBe("acquired");
});

it("a process that is killed lets it go", async () => {
  const directory = await temporaryDirectory();
  const child = fork(new URL("lock-child.ts", import.meta.url), [directory], {
    execArgv: ["--conditions=@mon/source"],
  });
  await once(child, "message");
  expect(await codeOf(DirectoryLock.acquire(directory))).toBe("LEVEL_LOCKED");
  child.kill("SIGKILL");
  await once(child, "exit");
  expect(await codeOf(DirectoryLock.acquire(directory))).toBe("acquired");
});

it("a lock that is damaged or cut short is replaced", async () => {
  const directory = await temporaryDirectory();
  await (await DirectoryLock.acquire(directory)).release();
  for (const kind of ["CURRENT", "MANIFEST", ".log"]) {
    const names = await readdir(join(directory, "lock"));
    const name = names.find((each) => each.includes(kind));
    await truncate(join(directory, "lock", name!), 3);
    expect(await codeOf(DirectoryLock.acquire(directory))).toBe("acquired");
  }
});

it("a directory that cannot be one is told by the code of the system", async () => {
  const directory = await temporaryDirectory();
  await writeFile(join(directory, "file"), "");
  expect(await codeOf(DirectoryLock.acquire(join(directory, "file")))).toBe("ENOTDIR");
});
