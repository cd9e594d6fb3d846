import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { createServer, type RequestListener } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo, Server } from "node:net";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { gzipSync } from "node:zlib";
import type { MetricDescription, ReportInput, SampleInput } from "@mon/client";
import { ConfigSection } from "@mon/config-file/internal";
import { readPrometheusConfig, staticTargets } from "@mon/prometheus-config";
import { describe, expect, it, onTestFinished, test, vi } from "vitest";
import { TestAuthority } from "../../../tools/harness/certificate.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { TargetScraper } from "../src/scrape/target-scraper.ts";

const exporter = resolve(import.meta.dirname, "../../../.mon/node-exporter/bin/prometheus-node-exporter");

/** A scraper of one job. */
class TestScraper {
  readonly scraper: TargetScraper;
  reports: ReportInput[] = [];
  described: MetricDescription[] = [];
  failure: string | undefined;

  constructor(address: string, fields = "", directory = ".") {
    const text = `scrape_configs: [{ job_name: j, static_configs: [{ targets: ['${address}'] }], ${fields} }]`;
    const { jobs } = readPrometheusConfig(ConfigSection.parse(text, { directory }), {
      ownHostId: "web-1",
      scrapeOnly: { intervalMs: 15_000 },
    });
    this.scraper = new TargetScraper(jobs.flatMap(staticTargets)[0]!, {
      report: (report) => void this.reports.push(report),
      describe: (metrics) => void this.described.push(...metrics),
    });
  }

  get samples(): SampleInput[] {
    return this.reports.flatMap(({ samples }) => samples);
  }

  /** Scrapes once. Returns `up` and the exporter's samples as short lines, without the target's labels. */
  async scrape(): Promise<string[]> {
    this.reports = [];
    this.failure = (await this.scraper.scrape(new AbortController().signal))?.failure;
    return this.samples
      .filter(({ name }) => !name.startsWith("scrape_"))
      .map(({ name, labels: { job: _, instance: __, ...labels } = {}, value, stale }) =>
        [name, ...Object.entries(labels).map((pair) => pair.join("=")), stale ? "stale" : value].join(" "),
      );
  }
}

/** Listens until the test ends. Returns the address. */
async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Creates a scraper for an exporter that gives the responses in turn. */
async function scraperFor(
  responses: (string | Buffer | RequestListener)[],
  fields = "",
): Promise<TestScraper> {
  const server = createServer((request, response) => {
    const next = responses.shift();
    if (typeof next === "function") next(request, response);
    else response.end(next);
  });
  return new TestScraper(await listen(server), fields);
}

function redirect(location: string): RequestListener {
  return (_, response) => response.writeHead(307, { location }).end();
}

describe("labels", () => {
  it("of the target win, and those of the exporter are renamed to names that are free", async () => {
    const target = await scraperFor(['a{job="x",exported_job="y",constructor="c",empty=""} 2']);
    expect(await target.scrape()).toEqual([
      "a constructor=c exported_exported_job=x exported_job=y 2",
      "up 1",
    ]);
    expect(target.reports).toMatchObject([{ hostId: "web-1", scraped: true }]);
    expect(target.samples[0]!.labels).toMatchObject({
      job: "j",
      instance: expect.stringMatching(/^web-1:\d+$/),
    });
  });

  it("of the exporter win with honor_labels, even if they are empty", async () => {
    const target = await scraperFor(['a{job="x",instance=""} 2'], "honor_labels: true");
    await target.scrape();
    expect(target.samples[0]!.labels).toEqual({ job: "x", instance: "(none)" });
  });
});

describe("a stale marker", () => {
  it("is sent once for a series that disappears, but not for one that is only written differently", async () => {
    const target = await scraperFor(['a 1\nb{x="1",y="2"} 1', 'b{y="2",x="1"} 2', "", "a 3"]);
    await target.scrape();
    expect(await target.scrape()).toEqual(["a stale", "b x=1 y=2 2", "up 1"]);
    expect(await target.scrape()).toEqual(["b x=1 y=2 stale", "up 1"]);
    expect(await target.scrape()).toEqual(["a 3", "up 1"]);
  });

  it.each([
    ["", []],
    ["track_timestamps_staleness: true", ["a stale"]],
    ["honor_timestamps: false", ["a stale"]],
  ])("for a series with its own timestamps depends on the job: %s", async (fields, markers) => {
    const target = await scraperFor([`a 1 ${Date.now() - 60_000}`, ""], fields);
    expect(await target.scrape()).toEqual(["a 1", "up 1"]);
    expect(await target.scrape()).toEqual([...markers, "up 1"]);
  });

  it("keeps NaN and infinities", async () => {
    const target = await scraperFor(["a NaN\nb -Inf"]);
    expect(await target.scrape()).toEqual(["a NaN", "b -Infinity", "up 1"]);
  });
});

it("keeps the first of duplicate samples, and discards timestamps that are out of order or implausible", async () => {
  const ms = Date.now();
  const body = `a 1\na 2\nb 1 ${ms}\nb 2 ${ms - 1}\nc 1 1700000000\nd 1 99999999999999999999999\nup 7`;
  expect(await (await scraperFor([body])).scrape()).toEqual(["b 1", "a 1", "up 7"]);
});

it.each([
  ["a 1 1700000000", true, "drops its samples: the timestamp 1700000000 is too small"],
  ["a 1 99000000000000", true, "in the future"],
  ["a 1 1700000000000", true, "before that of the previous sample"],
  ["a 1 1700000000\nb 1", false, "drops some of its samples"],
])("says why it drops the samples of %j, until the exporter is corrected", async (body, isTotal, text) => {
  const valid = `a 1 ${Date.now()}`;
  const target = await scraperFor([valid, body, valid]);
  await target.scrape();
  await target.scrape();
  expect(target.scraper.rejection).toEqual({ isTotal, message: expect.stringContaining(text) });
  await target.scrape();
  expect(target.scraper.rejection).toBeUndefined();
});

it("reports nothing for a request that fails after the agent was paused", async () => {
  const pauseAgent: RequestListener = (_, response) => {
    const now = vi.spyOn(performance, "now").mockReturnValue(performance.now() + 75_000);
    onTestFinished(() => now.mockRestore());
    response.writeHead(408).end();
  };
  const target = await scraperFor(["a 1\nb 1", pauseAgent, "a 2"]);
  await target.scrape();
  expect(await target.scrape()).toEqual([]);
  expect(await target.scrape()).toEqual(["a 2", "b stale", "up 1"]);
});

it("reports UTF-8 names without a kind, so that translating them adds no suffix, and describes their families", async () => {
  const body = `# TYPE "a.wait_seconds" histogram\n# UNIT "a.wait_seconds" seconds\n# HELP "a.wait_seconds" Waits.
{"a.wait_seconds_count","k8s.pod"="ä"} 1\n# EOF\n`;
  const target = await scraperFor([body], "fallback_scrape_protocol: OpenMetricsText1.0.0");
  expect(await target.scrape()).toEqual(["a.wait_seconds_count k8s.pod=ä 1", "up 1"]);
  expect(target.samples[0]!.kind).toBeUndefined();
  expect(target.described).toEqual([
    { name: "a.wait_seconds", type: "histogram", help: "Waits.", unit: "seconds" },
  ]);
});

it("reports a large scrape in parts with one timestamp", async () => {
  const target = await scraperFor([Array.from({ length: 1_200 }, (_, i) => `a{i="${i}"} ${i}\n`).join("")]);
  await target.scrape();
  expect(target.reports.map(({ samples }) => samples.length)).toEqual([500, 500, 205]);
  expect(new Set(target.reports.map(({ timestampMs }) => timestampMs)).size).toBe(1);
});

const gzip = { "content-encoding": "gzip" };

it.each<[string, string | Buffer | RequestListener, string?]>([
  ["expected the status 200, got 500", (_, response) => response.writeHead(500).end("a 2")],
  ["the same label twice", 'a 2\nb{c="1",c="2"} 1'],
  ["got <html>", "a 2\nb 1\n<html>"],
  ["expected UTF-8", Buffer.from('a 2\nb{c="ä"} 1', "latin1")],
  [
    "closed before the response ended",
    (_, response) => response.write("a 2\nb 1\n", () => response.destroy()),
  ],
  [
    "unexpected end of file",
    (_, response) => response.writeHead(200, gzip).end(gzipSync("a 2\n").subarray(0, -4)),
  ],
  ["# EOF", (_, response) => response.setHeader("content-type", "application/openmetrics-text").end("a 2\n")],
  ["3 samples, more than sample_limit, 2", "a 2\nb 1\nc 1", "sample_limit: 2"],
  [
    "body_size_limit",
    (_, response) => response.writeHead(200, gzip).end(gzipSync("a 2\n".repeat(999))),
    "body_size_limit: 1KB",
  ],
  ["b exceeds label_limit, 3", 'a 2\nb{c="1"} 1', "label_limit: 3"],
  [
    "redirects to http://127.0.0.2:1/b, but only redirects on the same host",
    redirect("http://127.0.0.2:1/b"),
  ],
  ["follow_redirects is false", redirect("/b"), "follow_redirects: false"],
])("a failed scrape stores only up and stale markers: %s", async (reason, response, fields) => {
  const target = await scraperFor(["a 1", response, "a 3"], fields);
  await target.scrape();
  expect(await target.scrape()).toEqual(["a stale", "up 0"]);
  expect(target.failure).toContain(reason);
  expect(await target.scrape()).toEqual(["a 3", "up 1"]);
});

it("gives up on a response that does not end within scrape_timeout", async () => {
  const target = await scraperFor([(_, response) => response.write("a 1\n")], "scrape_timeout: 100ms");
  expect(await target.scrape()).toEqual(["up 0"]);
  expect(target.failure).toBe("the target did not respond within 100ms");
});

it("follows redirects on the same host with its credentials, but not in a circle", async () => {
  const echo: RequestListener = ({ url, headers }, response) =>
    response.end(`a{got="${url} ${headers.authorization}"} 1`);
  const circle = Array.from({ length: 10 }, () => redirect("/metrics"));
  const target = await scraperFor(
    [redirect("/metrics/"), echo, ...circle],
    "basic_auth: { username: a, password: b }",
  );
  expect(await target.scrape()).toEqual(["a got=/metrics/ Basic YTpi 1", "up 1"]);
  await target.scrape();
  expect(target.failure).toBe("stopped after 10 redirects");
});

it("uses tls_config, and reads the file of its credentials for each scrape", async () => {
  await using temp = await TempDirectory.create();
  const authority = new TestAuthority();
  const { certificate, key } = authority.issue(undefined, ["localhost"]);
  const files = { ca: authority.certificate, cert: certificate, key, token: "first\n" };
  for (const [name, text] of Object.entries(files)) await writeFile(join(temp.path, name), text);
  const address = await listen(
    createTlsServer({ ca: files.ca, cert: certificate, key, requestCert: true }, ({ headers }, response) =>
      response.end(`a{got="${headers.authorization}"} 1`),
    ),
  );
  const scraperWith = (tls: string): TestScraper =>
    new TestScraper(
      address,
      `scheme: https, authorization: { credentials_file: token }, tls_config: { cert_file: cert, key_file: key, ${tls} }`,
      temp.path,
    );
  const target = scraperWith("ca_file: ca, server_name: localhost");
  expect(await target.scrape()).toEqual(["a got=Bearer first 1", "up 1"]);
  await writeFile(join(temp.path, "token"), "second");
  expect(await target.scrape()).toContain("a got=Bearer second 1");
  expect(await scraperWith("ca_file: ca").scrape()).toEqual(["up 0"]);
  expect(await scraperWith("server_name: localhost").scrape()).toEqual(["up 0"]);
  expect(await scraperWith("insecure_skip_verify: true").scrape()).toContain("up 1");
});

test.runIf(existsSync(exporter))("reads all that node_exporter prints", async () => {
  const child: ChildProcess = spawn(exporter, ["--web.listen-address=127.0.0.1:0"], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  try {
    let address: string | undefined;
    for await (const line of createInterface(child.stderr!)) {
      address = /msg="Listening on" address=(\S+)/.exec(line)?.[1];
      if (address !== undefined) break;
    }
    child.stderr!.resume();
    const target = new TestScraper(
      address!,
      "metric_relabel_configs: [{ source_labels: [__name__], regex: 'go_.*', action: drop }]",
    );
    expect(await target.scrape()).toContain("up 1");
    const { samples } = target;
    const valueNamed = (wanted: string): number =>
      samples.find(({ name }) => name === wanted)?.value ?? Number.NaN;
    expect(valueNamed("node_memory_MemTotal_bytes")).toBeGreaterThan(0);
    expect(samples.some(({ name }) => name.startsWith("go_"))).toBe(false);
    expect(samples.length).toBe(valueNamed("scrape_samples_post_metric_relabeling") + 5);
  } finally {
    child.kill();
  }
});
