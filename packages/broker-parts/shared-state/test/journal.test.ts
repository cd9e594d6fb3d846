import { appendFile, readdir, readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { LocalPart } from "../src/local-log.ts";
import { decodeHosts, hostsPart } from "../src/parts/hosts.ts";

let temp: TempDirectory;
let file = "";

beforeEach(async () => {
  temp = await TempDirectory.create();
  file = join(temp.path, "hosts.jsonl");
});
afterEach(() => temp[Symbol.asyncDispose]());

const open = () => new LocalPart(hostsPart, file);
const storedKeys = () => [...open().state.records()].map(({ key }) => key);
const put = (key: string, note = "", atMs = 0) => ({
  atMs,
  put: decodeHosts(`[1,0,[["${key}","${key}",[],[["note","${note}"]],[],null,"healthy",1,"",0,null]],[]]`),
  forget: [],
});

it("is rewritten before it grows too large, and has the last changes", async () => {
  const hosts = open();
  const note = "x".repeat(2_000);
  for (let round = 0; round < 20; round++)
    await Promise.all(
      Array.from({ length: 200 }, (_, i) => hosts.propose(put(`web-${i}`, `${note}${round}`))),
    );
  await hosts.propose({ atMs: 0, put: [], forget: ["web-0"] });
  expect((await stat(file)).size).toBeLessThan(6_000_000);
  expect([...open().state.records()]).toEqual(
    Array.from({ length: 199 }, (_, i) => put(`web-${i + 1}`, `${note}19`).put[0]),
  );
});

it("applies a change after the clock was set back", async () => {
  const hosts = open();
  await hosts.propose(put("web-1", "old", 2_000));
  await hosts.propose(put("web-1", "new", 1_000));
  for (const { state } of [hosts, open()]) expect(state.record("web-1")?.labels.get("note")).toBe("new");
});

it("does not count half of a last line as damage, and does not append to it", async () => {
  await open().propose(put("web-1"));
  await appendFile(file, '[1,0,[["half');
  await open().propose(put("web-2"));
  expect([storedKeys(), await readdir(temp.path)]).toEqual([["web-1", "web-2"], ["hosts.jsonl"]]);
});

it("continues with the readable lines, and keeps every damaged file", async () => {
  for (const key of ["web-1", "web-2"]) {
    await open().propose(put(key));
    await writeFile(file, `[1,damaged\n${await readFile(file)}`);
    open();
  }
  expect(storedKeys()).toEqual(["web-1", "web-2"]);
  expect(await readdir(temp.path)).toEqual(["hosts.jsonl", "hosts.jsonl.damaged", "hosts.jsonl.damaged-2"]);
});
