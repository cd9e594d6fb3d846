import { readFile } from "node:fs/promises";
import { hostResourceQueries } from "@mon/promql/host-resources";
import { Kind } from "@mon/proto";
import type { Page } from "playwright-core";
import { expect, it } from "vitest";
import { encodeWrite, snappyLiteral } from "../../../tools/harness/encode-write.ts";
import { histogramOf } from "../../../tools/harness/histograms.ts";
import { formatValue } from "../src/i18n/unit.ts";
import { HOSTILE_TEXTS } from "./support/fleet.ts";
import { accessibilityProblems, chartValues, countActions, dragOver, routeOf } from "./support/inspection.ts";
import { rankingOfRows } from "./support/resources.ts";
import { setUpSite } from "./support/site.ts";

const site = setUpSite({ args: ["--set", "alerts.everyMs=1s", "--set", "alerts.starterRules=false"] });
const waiting = { timeout: 60_000 };
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

function explore(params: Record<string, string>): Promise<Page> {
  return site.open(`#/explore?${new URLSearchParams(params)}`);
}

/** Evaluates PromQL with the Prometheus API. Returns the values by one label, in the order of the result. */
async function valuesOfApi(query: string, atMs: number, label: string): Promise<Map<string, number>> {
  const body = new URLSearchParams({ query, time: `${atMs / 1_000}` });
  const response = await fetch(`${site.broker.httpUrl}/api/v1/query`, { method: "POST", body });
  const result: { metric: Record<string, string>; value: [number, string] }[] = (await response.json()).data
    .result;
  return new Map(result.map(({ metric, value }) => [metric[label]!, Number(value[1])]));
}

it("shows a rate summed by region within three actions, with the values of the query API", async () => {
  const page = await site.open("#/");
  const actions = await countActions(page);
  await page.getByRole("navigation").getByRole("link", { name: "Explore" }).click();
  await page.getByRole("searchbox", { name: "Search metrics" }).fill("requests");
  await page.getByRole("link", { name: "http_requests_total by region" }).click();
  const lines = await chartValues(page, "http_requests_total, sum by region");
  expect(await actions()).toBe(3);
  const query = await page.getByRole("textbox", { name: "PromQL query" }).textContent();
  expect(query).toBe("sum by (region) (rate(http_requests_total[$__rate_interval]))");
  const [atMs] = lines.get("eu")!.keys();
  const expected = await valuesOfApi(query!.replace("$__rate_interval", "4m"), atMs!, "region");
  expect([...lines.keys()]).toEqual(["eu", "us"]);
  for (const [region, values] of lines) expect(values.get(atMs!)).toBeCloseTo(expected.get(region)!, 9);
  expect(await accessibilityProblems(page)).toEqual([]);
});

it("shows last night from 03:00 to 04:00 within three actions, with the values of the query API", async () => {
  // The browser is in the zone in which the last full hour ended at 04:00. Names in `Etc` have the opposite sign.
  const endMs = Math.floor(Date.now() / HOUR_MS) * HOUR_MS;
  const hoursBehind = ((new Date(endMs).getUTCHours() - 4 + 36) % 24) - 12;
  const page = await site.open("#/", { timezoneId: `Etc/GMT${hoursBehind < 0 ? "" : "+"}${hoursBehind}` });
  const actions = await countActions(page);
  await page.getByRole("button", { name: "Time range" }).click();
  await page.getByRole("textbox", { name: "From" }).fill("03:00-04:00");
  await page.keyboard.press("Enter");
  await page.getByRole("main").getByText("03:00 – 04:00").waitFor();
  const { cpu } = hostResourceQueries({ rateRange: "1h", meanRange: "1h" });
  const top = `sort_desc(topk(5, max by (instance) (${cpu})))`;
  const means = await valuesOfApi(top, endMs, "instance");
  const busiest = page.getByRole("region", { name: /CPU/ }).getByRole("listitem");
  await expect
    .poll(() => rankingOfRows(busiest, "data"), waiting)
    .toEqual([...means].map(([hostId, mean]) => [hostId, expect.closeTo(mean, 6)]));
  expect(await actions()).toBe(3);

  await page.getByRole("navigation").getByRole("link", { name: "Explore" }).click();
  await page.getByRole("link", { name: "node_load1", exact: true }).click();
  const load = (await chartValues(page, /^node_load1/)).get("db-eu-01")!;
  expect(Math.min(...load.keys())).toBeGreaterThanOrEqual(endMs - HOUR_MS);
  expect(load.get(endMs)).toBe((await valuesOfApi("node_load1", endMs, "instance")).get("db-eu-01"));
});

it("shows what changed in a typed time range within three actions", async () => {
  const page = await site.open("#/");
  const clockOf = (atMs: number): string => new Date(atMs).toISOString().slice(11, 16);
  const { startMs, endMs } = site.fleet.incident;
  const actions = await countActions(page);
  await page.getByRole("button", { name: "Search" }).click();
  await page
    .getByRole("dialog")
    .getByRole("combobox")
    .fill(`${clockOf(startMs)}-${clockOf(endMs)}`);
  await page.getByRole("option", { name: "What changed?" }).click();
  await page.getByRole("region", { name: "db-eu-01" }).waitFor();
  expect(await actions()).toBe(3);
  expect(await page.getByRole("button", { name: "Time range" }).textContent()).toContain(clockOf(startMs));
});

it("shows what else changed within three actions, with the values of the query API", async () => {
  const page = await site.open("#/");
  const actions = await countActions(page);
  await page.getByRole("link", { name: "What changed?" }).first().click();
  const row = page
    .getByRole("region", { name: "db-eu-01" })
    .getByRole("listitem")
    .filter({ hasText: "node_load1" });
  const loadAt = async (atMs: number): Promise<string> =>
    formatValue((await valuesOfApi("node_load1", atMs, "instance")).get("db-eu-01"), "none");
  const { startMs } = site.fleet.incident;
  expect(await row.textContent()).toContain(
    `Rose from ${await loadAt(startMs - 1)} to ${await loadAt(startMs)}`,
  );
  expect(await actions()).toBe(1);
  const hosts = await page.getByRole("heading", { level: 2 }).allInnerTexts();
  expect(hosts.slice(0, 4).sort()).toEqual(["api-eu-01", "api-eu-02", "db-eu-01", "db-eu-02"]);
});

it("opens a link to a metric with its hosts and its range", async () => {
  const page = await site.open(
    "#/explore?hosts=web-eu-01,db-eu-02&metric=system_cpu_load_average_1m&from=now-6h&to=now",
  );
  const lines = await chartValues(page, /^system_cpu_load_average_1m/);
  expect([...lines.keys()]).toEqual(["db-eu-02", "web-eu-01"]);
  expect(await page.getByRole("button", { name: "Time range" }).textContent()).toMatch(/Last 6\sh/);
});

it("finds a metric by its help text", async () => {
  const page = await site.open("#/explore", { locale: "zh-CN" });
  await page.getByRole("searchbox", { name: "搜索指标" }).fill("内存总量");
  await page
    .getByRole("listitem")
    .filter({ hasText: "node_memory_MemTotal_bytes" })
    .getByText("内存总量。")
    .waitFor();
});

it("completes names from the broker, marks errors, and suggests a misspelt metric", async () => {
  const page = await explore({});
  const editor = page.getByRole("textbox", { name: "PromQL query" });
  await editor.pressSequentially("node_lo");
  await page.getByRole("option", { name: "node_load1" }).click();
  await editor.pressSequentially("/2{");
  // An error is reported once the completions are closed.
  await editor.press("Escape");
  await page
    .getByRole("status")
    .filter({ hasText: /^1:\d+: / })
    .waitFor();
  await editor.press("Enter");
  await page.getByText("The query cannot be run").waitFor();
  await editor.fill("max(node_laod1)");
  await editor.press("Enter");
  await page.getByText("There is no metric node_laod1").waitFor();
  await page.getByRole("status").getByRole("link", { name: "node_load1" }).click();
  await page.getByRole("figure", { name: "max(node_load1)" }).locator("canvas").waitFor();
  expect(await editor.textContent()).toBe("max(node_load1)");
});

it("picks a metric by the keyboard, and draws a counter of some hosts as its increase per second", async () => {
  const page = await explore({
    hosts: "web-eu-01",
    metric: "system_network_io_bytes_total",
    series: "receive",
  });
  const lines = await chartValues(page, /^system_network_io_bytes_total/);
  expect([...lines.keys()]).toEqual(["receive"]);
  // The fleet reports irregularly near the present, where `rate` extrapolates differently.
  const regular = [...lines.get("receive")!].filter(([atMs]) => atMs < site.fleet.incident.endMs);
  expect(new Set(regular.map(([, value]) => value.toFixed(3)))).toEqual(new Set(["2048.000"]));
  await page
    .getByText(/2\sKiB\/s|2\.00\sKiB\/s/)
    .first()
    .waitFor();
  await page.getByRole("searchbox", { name: "Search metrics" }).pressSequentially("load 1m");
  await page.keyboard.press("Enter");
  expect(routeOf(page)).toBe("#/explore?metric=system_cpu_load_average_1m");
});

it("keeps labels as text in the table and in CSV", async () => {
  const page = await explore({ expr: "app_note", view: "table" });
  for (const text of HOSTILE_TEXTS) await page.getByRole("cell", { name: text, exact: true }).waitFor();
  expect(await page.locator("main img").count()).toBe(0);
  const download = page.waitForEvent("download");
  await page.getByRole("button", { name: "CSV" }).click();
  const csv = await readFile(await (await download).path(), "utf8");
  expect(csv).toContain("__name__,instance,note,region,role,Value,Min,Mean,Max\r\n");
  expect(csv).toContain(`app_note,web-eu-01,"'=HYPERLINK(""x"")",eu,web,1,1,1,1\r\n`);
});

it("compares with yesterday", async () => {
  const page = await explore({ expr: "time()", compare: "1d" });
  await page.getByText("time() (yesterday)").first().waitFor();
  const lines = await chartValues(page, "time()");
  const [atMs, today] = [...lines.get("time()")!][0]!;
  expect(today - lines.get("time() (yesterday)")!.get(atMs)!).toBe(86_400);
});

it("zooms into a selection that is made with the keyboard", async () => {
  const page = await explore({ expr: "max(node_load1)" });
  await page.getByRole("application").press("Shift+Home");
  await page.keyboard.press("Enter");
  await page.getByRole("dialog").getByRole("button", { name: "Zoom" }).press("Enter");
  await expect.poll(() => page.url(), waiting).toMatch(/from=\d{4}-/);
});

it("ranks the hosts of the incident after a drag over a chart, and says when nothing changed", async () => {
  const page = await explore({ expr: "max(node_load1)" });
  await dragOver(page.getByRole("figure"), 0.15, 0.55);
  await page.getByRole("dialog").getByRole("link", { name: "What changed?" }).click();
  await page
    .getByRole("region", { name: "db-eu-01" })
    .getByText(/^Rose from/)
    .first()
    .waitFor();
  const hosts = await page.getByRole("heading", { level: 2 }).allInnerTexts();
  expect(hosts.sort()).toEqual(["api-eu-01", "api-eu-02", "db-eu-01", "db-eu-02"]);
  expect(await accessibilityProblems(page)).toEqual([]);

  await page.getByRole("radio", { name: "By metric" }).check();
  const errors = page.getByRole("region", { name: "http_requests_total" });
  await errors.getByRole("link", { name: "Open in Explore" }).first().click();
  await page
    .getByRole("figure", { name: /^rate\(http_requests_total/ })
    .locator("canvas")
    .waitFor();
  await page.goBack();
  await page.getByLabel("Series selector").fill("region=us");
  await page.keyboard.press("Enter");
  await page.getByText("Nothing changed noticeably").waitFor();
});

it("keeps a selector that is typed before the page is first painted", async () => {
  const page = await site.open("#/");
  await page.getByRole("navigation").getByRole("link", { name: "Explore" }).waitFor();
  await page.evaluate(() => {
    const observer = new MutationObserver(() => {
      const field = document.querySelector<HTMLInputElement>(".changes-toolbar input:not([type=radio])");
      if (field === null) return;
      observer.disconnect();
      field.value = "region=us";
      field.dispatchEvent(new Event("input", { bubbles: true }));
    });
    observer.observe(document.body, { childList: true, subtree: true });
    location.hash = "#/changes";
  });
  await page
    .getByText(/series changed, in|Nothing changed noticeably/)
    .first()
    .waitFor();
  expect(await page.getByLabel("Series selector").inputValue()).toBe("region=us");
});

it("shows what changed with an alert within three actions", async () => {
  const nowMs = Date.now();
  const reports = Array.from({ length: 80 }, (_, index) => ({
    hostId: "queue-01",
    timestampMs: BigInt(nowMs - (79 - index) * MINUTE_MS),
    samples: [
      { name: "queue_length", kind: Kind.GAUGE, value: index < 72 ? 2 : 900 },
      { name: "queue_workers", kind: Kind.GAUGE, value: index < 72 ? 16 : 1 },
    ],
  }));
  await site.broker.monitor.push({ reports });
  const rules = [{ alert: "Backlog", expr: "queue_length > 100" }];
  await site.broker.alerts.applyRules({
    name: "queue",
    text: JSON.stringify({ groups: [{ name: "queue", rules }] }),
  });
  const page = await site.open("#/");
  const actions = await countActions(page);
  await page.getByRole("link", { name: "Backlog" }).first().click();
  await page.getByRole("heading", { name: "Backlog", level: 1 }).waitFor();
  await page.getByRole("link", { name: "What changed?" }).click();
  const workers = page
    .getByRole("region", { name: "queue-01" })
    .getByRole("listitem")
    .filter({ hasText: "queue_workers" });
  expect(await workers.textContent()).toMatch(/Fell from 16(\.0)? to 1\b/);
  expect(await actions()).toBe(2);
});

it("shows the percentiles of a native histogram, whether it is picked or typed", async () => {
  const histograms = Array.from({ length: 70 }, (_, i) => ({
    timestampMs: Date.now() - (70 - i) * MINUTE_MS,
    histogram: histogramOf({ [-3]: 50 * i, [-2]: 45 * i, [-1]: 4 * i, 0: i }),
  }));
  const labels = { __name__: "checkout_seconds", instance: "web-eu-01", service: "cart" };
  const response = await fetch(`${site.broker.httpUrl}/api/v1/write`, {
    method: "POST",
    headers: { "content-type": "application/x-protobuf", "content-encoding": "snappy" },
    body: new Uint8Array(snappyLiteral(encodeWrite([{ labels, samples: [], histograms }]))),
  });
  expect(response.status).toBe(204);
  const firstValues = async (page: Page) =>
    Array.from(await chartValues(page, /checkout_seconds/), ([name, values]) => [
      name,
      [...values.values()][0],
    ]);

  const picked = await explore({});
  await picked.getByRole("searchbox", { name: "Search metrics" }).fill("checkout");
  await picked.getByRole("link", { name: "checkout_seconds by service" }).click();
  expect(await firstValues(picked)).toEqual([["checkout_seconds, p95 by service", expect.closeTo(0.25)]]);
  expect(await picked.getByRole("textbox", { name: "PromQL query" }).textContent()).toMatch(
    /^histogram_quantile\(0.95, sum by \(service\) \(rate\(checkout_seconds\[/,
  );

  const typed = await explore({ expr: "rate(checkout_seconds[5m])" });
  expect(await firstValues(typed)).toEqual([
    ["p50", expect.closeTo(0.125)],
    ["p95", expect.closeTo(0.25)],
    ["p99", expect.closeTo(0.5)],
  ]);
  expect(await typed.getByRole("region", { name: "Result" }).textContent()).toMatch(/500\sms/);
});
