import { Kind } from "@mon/proto";
import type { Page } from "playwright-core";
import { beforeAll, expect, it } from "vitest";
import { accessibilityProblems, chartValues, overflowPx } from "./support/inspection.ts";
import { setUpSite } from "./support/site.ts";

type Sample = readonly [name: string, value: number, labels?: Readonly<Record<string, string>>];

const site = setUpSite({
  hasFleet: false,
  args: ["--set", "alerts.everyMs=1s", "--set", "alerts.starterRules=false"],
});
const waiting = { timeout: 30_000 };
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
/** The peak of `old` is one sample, four hours ago. */
const OLD_PEAK_AGO_MS = 247 * MINUTE_MS;

/** Writes seven hours of a host up to the present. */
async function report(
  hostId: string,
  intervalMs: number,
  samplesAt: (agoMs: number) => Sample[],
): Promise<void> {
  const nowMs = Date.now();
  const reports = [];
  for (let agoMs = 7 * HOUR_MS; agoMs >= 0; agoMs -= intervalMs) {
    const samples = samplesAt(agoMs).map(([name, value, labels = {}]) => ({
      name,
      value,
      kind: name.endsWith("_total") ? Kind.COUNTER : Kind.GAUGE,
      labels: Object.entries(labels).map(([name, value]) => ({ name, value })),
    }));
    reports.push({ hostId, timestampMs: BigInt(nowMs - agoMs), samples });
  }
  await site.broker.hosts.registerHost({ hostId });
  while (reports.length > 0) await site.broker.monitor.push({ reports: reports.splice(0, 200) });
}

const secondsAt = (agoMs: number): number => 100_000 - agoMs / 1_000;

/** A host whose latency is 1.85 s and whose CPU is saturated for one sample. */
function plantPeak(hostId: string, peakAgoMs: number): Promise<void> {
  return report(hostId, 15_000, (agoMs) => [
    ["latency_seconds", agoMs === peakAgoMs ? 1.85 : 0.05, { region: hostId }],
    ["node_cpu_seconds_total", secondsAt(agoMs) - (agoMs <= peakAgoMs ? 15 : 0), { cpu: "0", mode: "idle" }],
  ]);
}

beforeAll(async () => {
  await plantPeak("old", OLD_PEAK_AGO_MS);
  const nowMs = Date.now();
  await report("rare", 10 * MINUTE_MS, (agoMs) => [
    ["node_cpu_seconds_total", 0.75 * secondsAt(agoMs), { cpu: "0", mode: "idle" }],
    ["node_network_receive_bytes_total", 100 * secondsAt(agoMs), { device: "eth0" }],
    ...["sda", "sda1", "dm-0"].map(
      (device): Sample => ["node_disk_written_bytes_total", 4_096 * secondsAt(agoMs), { device }],
    ),
    ["node_filesystem_size_bytes", 100, { mountpoint: "/data" }],
    ["node_filesystem_avail_bytes", 10 + agoMs / HOUR_MS, { mountpoint: "/data" }],
    // The boot time jitters by a second, which is not a reboot.
    [
      "node_boot_time_seconds",
      nowMs / 1_000 - (agoMs > 5 * HOUR_MS ? 1e6 : 18_010) + ((agoMs / 600_000) % 2),
    ],
    ["node_exporter_build_info", 1, { version: "1.9.1" }],
  ]);
  await report("both", MINUTE_MS, (agoMs) => [
    [
      "system_filesystem_utilization_ratio",
      0.5,
      { system_filesystem_mountpoint: "/", system_filesystem_state: "used" },
    ],
    ["node_filesystem_size_bytes", 100, { mountpoint: "/", job: "node" }],
    ["node_filesystem_avail_bytes", 50, { mountpoint: "/", job: "node" }],
    [
      "system_disk_io_bytes_total",
      1_024 * secondsAt(agoMs),
      { system_device: "vda", disk_io_direction: "read" },
    ],
    ["system_uptime_seconds", ((7 * HOUR_MS - agoMs) % (3 * HOUR_MS)) / 1_000],
    ["node_exporter_build_info", 1, { version: "1.10.0" }],
  ]);
});

async function peakOf(page: Page, title: string | RegExp): Promise<number> {
  return Math.max(...[...(await chartValues(page, title)).values()].flatMap((line) => [...line.values()]));
}

/** Chooses each preset range from `first` on, and expects the chart to reach `peak`. */
async function expectPeakInPresets(
  page: Page,
  title: string | RegExp,
  peak: number,
  first: number,
): Promise<void> {
  const presets = page.getByRole("button", { name: /^Last \d/ });
  for (let index = first, count = first + 1; index < count; index++) {
    await page.getByRole("button", { name: "Time range" }).click();
    await presets.first().waitFor();
    count = await presets.count();
    expect(count).toBeGreaterThanOrEqual(9);
    const loaded = page.waitForResponse(/Evaluate$/);
    await presets.nth(index).click();
    await loaded;
    await page.locator("figure[aria-busy=true]").first().waitFor({ state: "detached" });
    expect(await peakOf(page, title), page.url()).toBeCloseTo(peak, 6);
  }
}

it.each([
  ["new", 0],
  ["old", 4],
])("shows the peak of the host %s at every preset range that contains it", async (hostId, first) => {
  if (hostId === "new") await plantPeak(hostId, 30_000);
  const explore = await site.open(`#/explore?metric=latency_seconds&by=region&combine=max&hosts=${hostId}`);
  await expectPeakInPresets(explore, /^latency_seconds/, 1.85, first);
  await explore.close();
  await expectPeakInPresets(await site.open(`#/hosts/${hostId}`), "CPU", 1, first);
});

it("shows the values at the ends of the steps on request", async () => {
  const page = await site.open(
    `#/explore?expr=${encodeURIComponent('latency_seconds{region="old"}')}&from=now-7d&to=now`,
  );
  await page.getByText("the peak or dip of every").waitFor();
  await page.getByRole("checkbox", { name: "Keep peaks" }).uncheck();
  await page.getByText("one value every").waitFor();
});

it("keeps the rates of a host that reports rarely, and says why a chart is empty", async () => {
  const page = await site.open("#/hosts/rare?from=now-20m&to=now");
  for (const [title, value] of Object.entries({ CPU: 0.25, Network: 100, "Disk I/O": 4_096 }))
    expect(await peakOf(page, title)).toBeCloseTo(value, 6);
  const reasons = {
    "rate(node_network_receive_bytes_total[1m])": /Samples are 10\smin apart/,
    'latency_seconds{region="none"}': /No matching series has samples/,
    "latency_seconds > 9": /conditions of the query/,
    "latency_seconds / 0": /NaN or infinite/,
  };
  for (const [expr, reason] of Object.entries(reasons)) {
    await page.goto(`${site.broker.httpUrl}/#/explore?${new URLSearchParams({ expr })}`);
    await page.getByText(reason).waitFor();
  }
});

it("draws a disk once for two programs, and opens it as a short query with its unit", async () => {
  const page = await site.open("#/hosts/both");
  const columns = page
    .getByRole("figure", { name: "Disk", exact: true })
    .locator("table:has(caption) thead th");
  await expect.poll(() => columns.allTextContents(), waiting).toEqual(["Time", "/"]);
  await page.getByRole("link", { name: "Open Disk in Explore" }).click();
  await page.getByText(/^1 series · /).waitFor();
  await page
    .getByText(/^50(\.0)?\s%$/)
    .first()
    .waitFor();
  expect(await page.getByRole("textbox", { name: "PromQL query" }).textContent()).toMatch(
    /^system_filesystem_utilization_ratio\{[^}]*\}$/,
  );
});

it("filters by the value of a label, and keeps the order of sort()", async () => {
  const page = await site.open("#/explore?metric=node_disk_written_bytes_total");
  await page.getByRole("combobox", { name: "Filter by label" }).selectOption("device");
  for (const name of ["sda", "dm-0"])
    await page
      .getByRole("group", { name: "Values of device" })
      .getByRole("button", { name, exact: true })
      .click();
  await page.getByText(/^2 series · /).waitFor();
  await page.getByRole("radio", { name: "is not" }).check();
  await page.getByText(/^1 series · /).waitFor();
  const editor = page.getByRole("textbox", { name: "PromQL query" });
  expect(await editor.textContent()).toBe(
    'rate(node_disk_written_bytes_total{device!~"sda|dm-0"}[$__rate_interval])',
  );
  expect(await accessibilityProblems(page)).toEqual([]);

  await page.getByRole("radio", { name: "Table" }).check();
  await editor.press("ControlOrMeta+a");
  await editor.press("Backspace");
  await editor.fill("sort(last_over_time(node_filesystem_avail_bytes[$__range]))");
  await editor.press("Enter");
  await expect
    .poll(() => page.locator("tbody tr > :first-child").allTextContents(), waiting)
    .toEqual(["rare", "both"]);
});

it("sorts hosts by disk I/O, the time until a disk is full, uptime, reboots and version", async () => {
  const page = await site.open("#/hosts", { viewport: { width: 390, height: 800 } });
  const orders = {
    diskIo: [/^rare.*4(\.00)?\sKiB\/s$/s, /^both.*1(\.00)?\sKiB\/s$/s],
    full: [/^rare.*10\sh$/s, /^both.*Not filling$/s],
    uptime: [/^both.*1\sh$/s, /^rare.*5\sh$/s],
    reboots: [/^both.*2$/s, /^rare.*1$/s],
    agent: [/^rare.*node_exporter 1\.9\.1$/s, /^both.*node_exporter 1\.10\.0$/s],
  };
  const rows = async () =>
    (await page.locator("tbody tr[aria-rowindex]").allInnerTexts()).slice(0, 2).map((row) => row.trim());
  for (const [column, patterns] of Object.entries(orders)) {
    await page.getByRole("combobox", { name: "Sort by" }).selectOption(column);
    await expect.poll(rows, waiting).toEqual(patterns.map((pattern) => expect.stringMatching(pattern)));
    expect(await overflowPx(page)).toBe(0);
  }
});

it("marks a host with a critical alert, whose chart shows the peak in a month", async () => {
  const expr = 'max_over_time(latency_seconds{region="old"}[30m]) > 0';
  const rules = [{ alert: "Slow", expr, labels: { severity: "critical", instance: "rare" } }];
  await site.broker.alerts.applyRules({
    name: "own",
    text: JSON.stringify({ groups: [{ name: "own", rules }] }),
  });
  const page = await site.open("#/");
  await page.locator(".overview-legend").getByText("Critical").waitFor();
  await page.goto(`${site.broker.httpUrl}/#/hosts?state=critical&from=now-30d&to=now`);
  await page
    .getByRole("row", { name: /Critical Slow/ })
    .getByRole("link", { name: "rare" })
    .click();
  await page.getByRole("link", { name: "Slow" }).click();
  await page.getByRole("heading", { name: "Slow", level: 1 }).waitFor();
  expect(await peakOf(page, /./)).toBe(1.85);
});

it.each(["2e-16", "1e-15", "1e-10"])("draws a line whose values differ by about %s", async (difference) => {
  const expr = `2 - ${difference} * (floor(vector(time() / 60)) % 2)`;
  const page = await site.open(`#/explore?expr=${encodeURIComponent(expr)}`);
  await page.locator("canvas").waitFor();
  await page.evaluate(() => new Promise(requestAnimationFrame));
  expect(await site.visitor.leave()).toEqual([]);
});
