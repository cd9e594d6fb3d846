import { readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { HostRecord } from "@mon/hostmgr/hosts";
import { afterEach, beforeEach, expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { OwnHosts } from "../src/own-hosts.ts";

let temp: TempDirectory;
let file = "";
let logged: string[] = [];

beforeEach(async () => {
  temp = await TempDirectory.create();
  file = join(temp.path, "data", "hosts.jsonl");
  logged = [];
});
afterEach(() => temp[Symbol.asyncDispose]());

async function openHosts(): Promise<OwnHosts> {
  const log = (_: unknown, message: string): void => void logged.push(message);
  const logger = { debug: log, info: log, warn: log, error: log, fatal: log } as never;
  const hosts = new OwnHosts({ file, logger });
  await hosts.open();
  return hosts;
}

const recordWith = (key: string, label = ""): HostRecord => ({
  key,
  hostId: key,
  addresses: [],
  labels: new Map([["note", label]]),
  sources: [],
  agentVersion: undefined,
  state: "healthy",
  sinceMs: 1,
  reason: "",
  maintenance: undefined,
  isBeating: false,
  isFlapping: false,
});
const put = (...records: readonly HostRecord[]) => ({ atMs: 0, put: records, forget: [] });

it("the file is rewritten before it grows too large, and has the last changes", async () => {
  const hosts = await openHosts();
  const note = "x".repeat(2_000);
  for (let round = 0; round < 30; round++)
    await hosts.take(
      put(...Array.from({ length: 200 }, (_, i) => recordWith(`web-${i}`, `${note}${round}`))),
    );
  await hosts.take({ atMs: 0, put: [], forget: ["web-0"] });
  expect((await stat(file)).size).toBeLessThan(6_000_000);
  await hosts.close();
  const again = await openHosts();
  expect([...again.records()]).toEqual(
    Array.from({ length: 199 }, (_, i) => recordWith(`web-${i + 1}`, `${note}29`)),
  );
  expect(logged).toEqual([]);
});

it("after a failed write the hosts are in memory, and the next change writes them", async () => {
  const hosts = await openHosts();
  await writeFile(join(temp.path, "data"), "in the way");
  await hosts.take(put(recordWith("web-1")));
  expect([logged, hosts.record("web-1")?.key]).toEqual([["could not write the file of hosts"], "web-1"]);
  await rm(join(temp.path, "data"));
  await hosts.take(put(recordWith("web-2")));
  await hosts.close();
  expect([...(await openHosts()).records()].map(({ key }) => key)).toEqual(["web-1", "web-2"]);
});

it("the file of a newer version stays as it is, and a damaged line is skipped", async () => {
  const first = await openHosts();
  await first.take(put(recordWith("web-1")));
  await first.take(put(recordWith("web-2")));
  await first.close();
  const [line1, line2] = (await readFile(file, "utf8")).split("\n");
  await writeFile(file, `${line1}\n[1,damaged\n${line2}\n`);
  const second = await openHosts();
  expect([...second.records()].map(({ key }) => key)).toEqual(["web-1", "web-2"]);
  expect(logged).toEqual(["skipped unreadable lines of the file of hosts"]);
  await second.close();

  await writeFile(file, "[2,0,{}]\n");
  const third = await openHosts();
  await third.take(put(recordWith("web-3")));
  expect(await readFile(file, "utf8")).toBe("[2,0,{}]\n");
});
