import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { decodeSamples } from "@mon/client/internal";
import { beforeEach, describe, expect, test } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { decodeRecord, findRecords } from "../src/buffer/record.ts";
import { TestBroker } from "./broker.ts";
import { TestSender } from "./test-sender.ts";

/** Three records of version 1, with the values 1, then 2 and 3, then 4. */
const fixture = readFileSync(new URL("fixtures/buffer/version-1.buffer", import.meta.url));
const secondRecord = fixture.indexOf("MONB", 1);
const firstFile = "0000000000000001.buffer";

let directory: string;
let broker: TestBroker;

beforeEach(async () => {
  const stack = new AsyncDisposableStack();
  directory = stack.use(await TempDirectory.create()).path;
  broker = stack.use(await TestBroker.start());
  return () => stack.disposeAsync();
});

function received(): number[] {
  return broker.reports.map(({ samples }) => samples[0]!.value);
}

describe("a file of version 1", () => {
  test("is read whole", () => {
    const { records, damagedBytes } = findRecords(fixture);
    expect(damagedBytes).toBe(0);
    expect(
      records
        .flatMap(decodeRecord)
        .map(({ bytes, samples, scraped }) => [decodeSamples(bytes), samples, scraped]),
    ).toEqual(
      [1, 2, 3, 4].map((value) => [
        [{ name: "a", labels: { city: "Zürich" }, kind: "gauge", value }],
        1,
        value === 3 || undefined,
      ]),
    );
  });

  test("loses only one record to any changed byte", () => {
    for (let position = 0; position < fixture.length; position++) {
      const { records, damagedBytes } = findRecords(
        Buffer.from(fixture.with(position, fixture[position]! ^ 0x41)),
      );
      expect([records.length, damagedBytes > 0]).toEqual([2, true]);
    }
  });

  test.each([
    ["torn", fixture.subarray(0, -1), [3, 2, 1]],
    ["damaged", fixture.with(secondRecord + 8, 255), [4, 1]],
    ["zeroed", Buffer.alloc(100), []],
  ])("that is %s is reported, and its other records are sent", async (_, content, values) => {
    await writeFile(join(directory, firstFile), content);
    await using sender = await TestSender.start(directory, broker.url);
    await sender.connect();
    await sender.drained();
    expect(received()).toEqual(values);
    expect(sender.log).toMatch(/0001\.buffer.*torn or damaged/);
    expect(sender.metric("buffer_damaged_bytes_total")).toBeGreaterThan(0);
    expect(sender.client.ledger.reports.dropped).toBe(1);
  });
});

test("a file of a newer version is kept and reported, and older files are still sent", async () => {
  const newer = Buffer.from(fixture.subarray(0, secondRecord));
  newer.writeUInt32LE(2, 12);
  newer.writeUInt32LE(crc32(newer.subarray(8)), 4);
  await writeFile(join(directory, firstFile), fixture);
  await writeFile(join(directory, "0000000000000002.buffer"), newer);
  await using sender = await TestSender.start(directory, broker.url);
  await sender.connect();
  await expect.poll(() => sender.metric("buffer_bytes")).toBe(newer.length);
  expect(received()).toEqual([4, 3, 2, 1]);
  expect(sender.log).toContain("has format version 2: upgrade the agent");
});

test("the reports of earlier runs follow the current one, newest first, and leave no file behind", async () => {
  for (const values of [[1, 2], [3]]) {
    await using sender = await TestSender.start(directory, broker.url);
    for (const value of values) sender.send(value);
  }
  {
    await using sender = await TestSender.start(directory, broker.url);
    await sender.connect();
    sender.send(4);
    await sender.drained();
  }
  expect(received()).toEqual([4, 3, 2, 1]);
  expect(await readdir(directory)).toEqual([]);
});

test("a current report waits behind only a small part of the backlog", async () => {
  await using silent = await TestBroker.start(() => undefined);
  await using sender = await TestSender.start(directory, silent.url);
  for (let value = 0; value < 200; value++) sender.send(value, "x".repeat(100_000));
  await sender.written();
  await sender.connect();
  await silent.until(() => silent.reports.length > 0);
  sender.send(-1);
  await silent.until(() => silent.reports.some(({ samples }) => samples[0]!.value === -1));
  expect(silent.reports.length).toBeLessThan(25);
});

test("a refused report has a copy on disk until it is stored, and is stored once", async () => {
  let isRefusing = true;
  await using busy = await TestBroker.start(() => (isRefusing ? { refusals: [{ reportIndex: 0 }] } : {}));
  await using sender = await TestSender.start(directory, busy.url);
  await sender.connect();
  sender.send(1);
  await sender.clock.advance(250);
  await sender.written();
  isRefusing = false;
  await sender.drained();
  expect(sender.client.ledger.reports).toMatchObject({ sent: 1, acked: 1 });
});

test("a stop keeps the current reports and the backlog that have no outcome yet", async () => {
  await writeFile(join(directory, firstFile), fixture);
  {
    await using silent = await TestBroker.start(() => undefined);
    await using sender = await TestSender.start(directory, silent.url);
    await sender.connect();
    sender.send(5);
    await silent.until(() => silent.reports.length === 5);
  }
  await using sender = await TestSender.start(directory, broker.url);
  await sender.connect();
  await sender.drained();
  expect(received()).toEqual([5, 4, 3, 2, 1]);
});

test("at its limit the buffer drops its oldest reports, and counts them", async () => {
  const bytesMax = 3_000_000;
  const full = await TestSender.start(directory, broker.url, bytesMax);
  for (let value = 0; value < 100; value++) full.send(value, randomBytes(50_000).toString("hex"));
  await full.buffer.stop();
  expect(full.log).toContain("the disk buffer is full");
  await using sender = await TestSender.start(directory, broker.url);
  expect(sender.metric("buffer_bytes")).toSatisfy(
    (bytes: number) => bytes > bytesMax / 2 && bytes <= bytesMax,
  );
  await sender.connect();
  await sender.drained();
  expect(received()).toEqual(
    Array.from({ length: 100 - full.metric("samples_dropped_total") }, (_, i) => 99 - i),
  );
});

test("a directory that cannot be created is reported, and used as soon as it can be", async () => {
  const obstacle = join(directory, "file");
  await writeFile(obstacle, "");
  await using sender = await TestSender.start(join(obstacle, "data"), broker.url);
  expect(sender.log).toMatch(/ENOTDIR.*reports wait in memory/);
  sender.send(1);
  await expect.poll(() => sender.client.ledger.reports.buffered).toBe(1);
  await rm(obstacle);
  await sender.clock.advance(5_000);
  await sender.written();
  await sender.connect();
  await sender.drained();
  expect(received()).toEqual([1]);
});

test.runIf(process.platform === "linux")("a directory has one user, however long its path is", async () => {
  const path = join(directory, "long".repeat(40));
  await using _first = await TestSender.start(path, broker.url);
  await expect(TestSender.start(path, broker.url)).rejects.toThrow(`another agent uses ${path}`);
});
