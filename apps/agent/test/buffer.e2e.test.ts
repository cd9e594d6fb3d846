import { once } from "node:events";
import { readdir, readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { decodeSamples } from "@mon/client/internal";
import { HostState } from "@mon/proto";
import { describe, expect, test } from "vitest";
import { seriesOf, seriesPerHost } from "../../../tools/bench/queries/fleet/workload.ts";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { freePort } from "../../../tools/harness/free-port.ts";
import { hasSmallDisks, SmallDisk } from "../../../tools/harness/small-disk.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { until } from "../../../tools/harness/until.ts";
import { decodeRecord, findRecords } from "../src/buffer/record.ts";
import { ReportWriter } from "../src/scrape/scrape-reports.ts";
import { SeriesCache } from "../src/scrape/series-cache.ts";
import { seriesKey } from "../src/scrape/series-key.ts";
import { AgentProcess } from "./agent-process.ts";
import { TestBroker } from "./broker.ts";
import { TestSender } from "./test-sender.ts";

const fleet = {
  hosts: process.env.MON_TEST === "full" ? 100 : 10,
  scrapes: 240,
  intervalMs: 15_000,
  isSteady: true,
  endMs: 0,
  prefix: "",
};

/** Returns a function that sends the next scrape of a node_exporter. */
function nodeExporter(host: number): (sender: TestSender, timestampMs: number) => void {
  const cache = new SeriesCache();
  const values = new Map(
    seriesOf(fleet, host).map(({ labels, next }) => [cache.seriesOf(seriesKey(new Map(labels))), next]),
  );
  return ({ buffer }, timestampMs) => {
    const writer = new ReportWriter(`node-${host}`, ({ encoded }) => buffer.send(encoded));
    for (const series of cache.series) writer.add(series, timestampMs, values.get(series)!(), false);
    writer.flush();
  };
}

test("a broker stores an hour of node_exporters after a restart, and watches only the hosts that are still alive", async () => {
  await using temp = await TempDirectory.create();
  await using broker = await BrokerProcess.start();
  const exporters = Array.from({ length: fleet.hosts }, (_, host) => nodeExporter(host));
  let scrapes = 0;
  {
    await using sender = await TestSender.start(temp.path, broker.grpcUrl);
    const endMs = Date.now();
    for (let age = fleet.scrapes; age > 0; age--)
      // The first host dies after half an hour.
      for (const scrape of exporters.slice(age > fleet.scrapes / 2 ? 0 : 1)) {
        const bytes = sender.metric("buffer_bytes");
        scrape(sender, endMs - age * fleet.intervalMs);
        scrapes++;
        while (sender.metric("buffer_bytes") === bytes) await sender.clock.settle();
      }
  }

  await using sender = await TestSender.start(temp.path, broker.grpcUrl);
  await sender.connect();
  const scrapeNow = (): void => {
    for (const scrape of exporters.slice(1)) scrape(sender, Date.now());
    scrapes += fleet.hosts - 1;
  };
  {
    using _timer = setInterval(scrapeNow, 3_000);
    scrapeNow();
    await sender.drained();
    await expect
      .poll(async () => (await broker.hosts.findHosts({ states: [HostState.HEALTHY] })).total)
      .toBe(BigInt(fleet.hosts - 1));
    for (let host = 0; host < fleet.hosts; host++) {
      const { transitions } = await broker.hosts.getHost({ key: `node-${host}` });
      expect(transitions.filter(({ to }) => to > HostState.HEALTHY)).toEqual([]);
    }
  }
  await sender.drained();
  expect(sender.client.ledger.samples).toMatchObject({
    acked: scrapes * seriesPerHost,
    rejected: 0,
    dropped: 0,
  });
  const response = await fetch(`${broker.httpUrl}/api/v1/query?query=sum(count_over_time(node_load1[2h]))`);
  expect(await response.json()).toMatchObject({
    data: { result: [{ value: [expect.any(Number), String(scrapes)] }] },
  });
});

test.each(["is down", "does not respond"])("SIGKILL loses no scrape while the broker %s", async (state) => {
  await using temp = await TempDirectory.create();
  const values = [1, 2, 3, 4, 5];
  const waiting = [...values];
  await using exporter = createServer((_, response) => response.end(`a ${waiting.shift() ?? 0}\n`));
  await once(exporter.listen(0, "127.0.0.1"), "listening");
  await using silent = await TestBroker.start(() => undefined);
  await using broker = await TestBroker.start();
  const args = [`--data-dir=${temp.path}`, "--include=uptime", "--interval=1s"];
  {
    await using first = new AgentProcess([
      ...args,
      `--broker=${state === "is down" ? `http://127.0.0.1:${await freePort()}` : silent.url}`,
      `--scrape=http://127.0.0.1:${(exporter.address() as AddressInfo).port}/metrics`,
    ]);
    await first.logged("started");
    await until("the last value on disk", async () => valuesOfA(await samplesIn(temp.path)).includes(5));
    await using second = new AgentProcess([...args, `--broker=${broker.url}`]);
    expect(await second.exit()).toBe(73);
    expect(second.stderr).toContain(`error: another agent uses ${temp.path}`);
  }
  await using _restarted = new AgentProcess([...args, `--broker=${broker.url}`]);
  const samples = () => broker.reports.flatMap((report) => report.samples);
  await expect.poll(() => valuesOfA(samples()).sort()).toEqual(values);
  expect(samples().some(({ name, value }) => name === "mon_agent_buffer_bytes" && value > 0)).toBe(true);
});

async function samplesIn(directory: string): Promise<{ name: string; value: number }[]> {
  const names = (await readdir(directory)).filter((name) => name.endsWith(".buffer"));
  const files = await Promise.all(names.map((name) => readFile(join(directory, name))));
  return findRecords(Buffer.concat(files))
    .records.flatMap(decodeRecord)
    .flatMap(({ bytes }) => decodeSamples(bytes));
}

function valuesOfA(samples: readonly { name: string; value: number }[]): number[] {
  return samples.filter(({ name, value }) => name === "a" && value > 0).map(({ value }) => value);
}

describe.runIf(hasSmallDisks)("a disk that is", () => {
  test("full is reported, and gets the reports from memory once it has room", async () => {
    await using disk = await SmallDisk.mount(1);
    await using broker = await TestBroker.start();
    await using sender = await TestSender.start(disk.path, broker.url);
    sender.send(1);
    await sender.written();
    await disk.fill();
    // The record begins in the file's last page, so a part of it is written.
    sender.send(2, Array.from({ length: 2_000 }, Math.random).join());
    await expect.poll(() => sender.client.ledger.reports.buffered).toBe(1);
    expect(sender.log).toMatch(/ENOSPC.*reports wait in memory/);
    await disk.free();
    await sender.clock.advance(5_000);
    await expect.poll(async () => valuesOfA(await samplesIn(disk.path)).sort()).toEqual([1, 2]);
    await sender.connect();
    await sender.drained();
    expect(broker.reports).toHaveLength(2);
    expect([sender.metric("buffer_errors_total"), sender.metric("buffer_damaged_bytes_total")]).toEqual([
      1, 0,
    ]);
  });

  test("read-only is reported, and both its backlog and new reports are sent", async () => {
    await using disk = await SmallDisk.mount(1);
    await using broker = await TestBroker.start();
    {
      await using sender = await TestSender.start(disk.path, broker.url);
      sender.send(1);
    }
    await disk.makeReadOnly();
    await using sender = await TestSender.start(disk.path, broker.url);
    expect(sender.log).toMatch(/EROFS.*reports wait in memory/);
    sender.send(2);
    await sender.connect();
    await sender.drained();
    expect(broker.reports).toHaveLength(2);
  });
});
