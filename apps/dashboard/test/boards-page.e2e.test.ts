import { createClient } from "@connectrpc/connect";
import { BoardService } from "@mon/proto";
import type { Page } from "playwright-core";
import { expect, it } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { accessibilityProblems, chartValues, figureOf, overflowPx, routeOf } from "./support/inspection.ts";
import { setUpSite } from "./support/site.ts";

const site = setUpSite({ args: ["--set", "alerts.starterRules=false"] });
const client = () => createClient(BoardService, site.broker.transport);
const stored = async (name: string) => (await client().getBoard({ name })).board!;
const panel = (page: Page, name: string) => page.getByRole("region", { name, exact: true });

async function press(page: Page, ...names: string[]): Promise<void> {
  for (const name of names) await page.getByRole("button", { name, exact: true }).last().click();
}

it("pins a chart with its filter, finds the board by search, and deletes it", async () => {
  const page = await site.open("#/explore?expr=node_load1&series=db-eu-01");
  await press(page, "Pin to board");
  await page.getByLabel("Chart title").fill("Load");
  await page.getByLabel("Name of the new board").fill("eu/db 值班");
  await press(page, "Pin chart");
  await page.getByRole("link", { name: "Open board" }).waitFor();
  await page.keyboard.press("Control+k");
  await page.getByRole("dialog").getByRole("combobox").fill("值班");
  await page.getByRole("option", { name: /值班/ }).click();
  expect((await chartValues(page, "Load")).size).toBe(1);
  await press(page, "Delete", "Delete board");
  await page.getByText("No boards yet").waitFor();
});

it("builds a board whose variable is kept in the URL and escaped", async () => {
  const odd = 'z"} \\.(';
  const samples = ["a", odd].map((value, index) => ({
    name: "queued",
    value: 1024 * (index + 1),
    labels: [{ name: "queue", value }],
  }));
  await site.broker.monitor.push({
    reports: [{ hostId: "mq", timestampMs: BigInt(Date.now() - 5_000), samples }],
  });
  const page = await site.open("#/boards");
  const field = (name: string) => page.getByRole("dialog").getByLabel(name, { exact: true });
  await press(page, "New board");
  await field("Name").fill("Queues");
  await press(page, "Create", "Variables", "Add variable");
  await field("Name").fill("queue");
  await field("Label").fill("queue");
  await field("Allow several values").check();
  await press(page, "Apply", "Add panel", "Add threshold");
  await field("Title").fill("Backlog");
  await field("Type").selectOption("Stat");
  await field("Unit").selectOption("Bytes");
  await field("From").pressSequentially("2000.5");
  await field("PromQL").fill('sum(queued{queue="$queue"})');
  await panel(page, "Backlog").getByText("1 KiB").waitFor();
  expect(await accessibilityProblems(page)).toEqual([]);
  await press(page, "Apply", "Save", "Save board");
  await page.getByText("Board saved").waitFor();
  await press(page, "queue a");
  await field(odd).check();
  await panel(page, "Backlog").getByText("3 KiB").waitFor();
  await page.reload();
  await expect.poll(() => panel(page, "Backlog").textContent(), waiting).toMatch(/Critical3\sKiB/);
  expect(await accessibilityProblems(page)).toEqual([]);
});

it("reorders and renames, and does not overwrite another user's change unasked", async () => {
  const charts = ["One", "Two", "Three"].map((title) => ({ title, query: "vector(1)" }));
  const { name, revision } = (await client().createBoard({ name: "Shared", charts })).board!;
  const titles = async (board: string) => (await stored(board)).charts.map(({ title }) => title);
  const page = await site.open("#/boards/Shared");
  await press(page, "Edit", "Move up");
  expect(routeOf(page)).toBe("#/boards/Shared");
  await page.keyboard.press("Enter");
  await press(page, "Remove");
  await page.getByRole("link", { name: "Explore" }).click();
  await page.goBack();
  await client().updateBoard({ name, revision, charts: charts.slice(1) });
  await press(page, "Save", "Save board");
  await page.getByText("Another user has changed this board").waitFor();
  site.visitor.excuse(/409/);
  await press(page, "Save copy", "Edit", "Save");
  await page.getByLabel("Name", { exact: true }).fill("On call");
  await press(page, "Save board");
  await page.getByRole("heading", { name: "On call" }).waitFor();
  expect([await titles("Shared"), await titles("On call")]).toEqual([
    ["Two", "Three"],
    ["Three", "One"],
  ]);
});

it("sends queries only for the panels on the screen", async () => {
  const tall = (title: string) => ({
    title,
    type: "stat",
    width: 24,
    height: 24,
    queries: [{ expr: `absent(panel_${title})` }],
  });
  const rows = [
    { title: "More", collapsed: true, panels: [tall("collapsed")] },
    { panels: [tall("top"), tall("bottom")] },
  ];
  await client().createBoard({ name: "Long", layout: { rows } });
  const page = await site.open("#/boards");
  const queried = new Set<string>();
  page.on("request", (request) => {
    for (const [, title] of request.postData()?.matchAll(/panel_(\w+)/g) ?? []) queried.add(title!);
  });
  const shown = (title: string) => panel(page, title).locator("data").waitFor();
  await page.getByRole("link", { name: "Long" }).click();
  await shown("top");
  expect([...queried]).toEqual(["top"]);
  await panel(page, "bottom").scrollIntoViewIfNeeded();
  await shown("bottom");
  await press(page, "More 1 panel");
  await shown("collapsed");
  expect([...queried]).toEqual(["top", "bottom", "collapsed"]);
});

it("imports a dashboard on a phone, lists what is left out, and keeps titles and links as text", async () => {
  const title = '<img src=x onerror="alert(1)">';
  const table = {
    type: "table",
    title,
    description: title,
    links: [{ title, url: "javascript:alert(1)" }],
    targets: [{ expr: "node_load1", legendFormat: title }],
  };
  const buffer = Buffer.from(
    JSON.stringify({ title, panels: [{ type: "row", title }, table, { type: "text", title }] }),
  );
  const page = await site.open("#/boards", { viewport: { width: 390, height: 800 } });
  await press(page, "Import from Grafana");
  const latin1 = Buffer.from('{"title":"café"}', "latin1");
  await page
    .locator("[type=file]")
    .setInputFiles({ name: "b.json", mimeType: "application/json", buffer: latin1 });
  await page.getByText("b.json probably has another encoding").waitFor();
  await page.locator("[type=file]").setInputFiles({ name: "a.json", mimeType: "application/json", buffer });
  expect(await page.getByRole("list", { name: "Panels left out" }).textContent()).toBe(`type text${title}`);
  await press(page, "Import");
  await page.getByRole("columnheader", { name: title }).waitFor();
  expect([await overflowPx(page), await accessibilityProblems(page)]).toEqual([0, []]);
  await panel(page, title).getByRole("heading").getByRole("button").click();
  await page.getByRole("dialog").getByText(`${title} javascript:alert(1)`).waitFor();
  expect(await page.locator('main :is(img, a:not([href^="#/"]))').count()).toBe(0);
});

it("shows a short peak in a week, and the rate of a rarely reported counter in 20 minutes", async () => {
  const nowMs = Date.now();
  const reports = Array.from({ length: 36 }, (_, index) => ({
    hostId: "rare",
    timestampMs: BigInt(nowMs - (36 - index) * 300_000 + 200_000),
    samples: [
      { name: "jobs_total", value: index * 600 },
      { name: "lag", value: index === 9 ? 50 : 1 },
    ],
  }));
  await site.broker.monitor.push({ reports });
  const panels = [
    { title: "Peak", type: "stat", reducer: "max", queries: [{ expr: "max_over_time(lag[$__interval])" }] },
    { title: "Jobs", queries: [{ expr: "rate(jobs_total[$__rate_interval])" }] },
  ];
  await client().createBoard({ name: "Rare", layout: { rows: [{ panels }] } });
  expect(
    await panel(await site.open("#/boards/Rare?from=now-7d"), "Peak")
      .locator("data")
      .textContent(),
  ).toBe("50");
  const rates = (await chartValues(await site.open("#/boards/Rare?from=now-20m"), "Jobs")).get("Jobs")!;
  expect(rates.size).toBeGreaterThan(15);
  for (const rate of rates.values()) expect(rate).toBeCloseTo(2);
});

it("shows the numbers that imported stats ask for, and the one target of many that is down", async () => {
  const endMs = Math.floor(Date.now() / 1_000) * 1_000 - 5_000;
  const sites = Array.from({ length: 60 }, (_, index) => ({
    name: "site_up",
    value: Number(index !== 58),
    labels: [{ name: "site", value: `s${index + 10}` }],
  }));
  const reports = Array.from({ length: 90 }, (_, index) => ({
    hostId: "shop",
    timestampMs: BigInt(endMs - (89 - index) * 60_000),
    samples: [
      { name: "orders_total", value: 1_000 + index * 60 },
      { name: "slots", value: index < 80 ? 900 : 2 },
      ...(index === 89 ? sites : []),
    ],
  }));
  await site.broker.monitor.push({ reports });
  const stat = (title: string, calc: string, expr: string, more = {}) => ({
    type: "stat",
    title,
    targets: [{ expr }],
    options: { reduceOptions: { calcs: [calc] } },
    ...more,
  });
  const panels = [
    stat("Free", "mean", "slots", { timeFrom: "5m" }),
    stat("Fixed", "sum", "increase(orders_total[5m])", { interval: "5m" }),
    stat("Steps", "sum", "increase(orders_total[$__interval])"),
    stat("Growth", "delta", "orders_total"),
    stat("Past", "lastNotNull", "slots > 2"),
    stat("Sites", "logmin", "site_up"),
  ];
  const { name, layout } = await client().convertGrafanaDashboard({
    json: JSON.stringify({ title: "Shop", panels }),
  });
  await client().createBoard({ name, layout });
  const page = await site.open(`#/boards/Shop?from=${endMs - 3_600_000}&to=${endMs}`);
  for (const [title, value] of Object.entries({
    Free: 2,
    Fixed: 3_600,
    Steps: 3_600,
    Growth: 3_600,
    Past: 900,
  }))
    expect(await figureOf(panel(page, title).locator("data")), title).toBeCloseTo(value);
  await panel(page, "Past").getByText("No value since").waitFor();
  await panel(page, "Sites").getByText("s68").waitFor();
  expect(await accessibilityProblems(page)).toEqual([]);
  await press(page, "Show all", "Differs from Grafana");
  await page.getByRole("dialog").getByText("logmin").waitFor();
  expect(await page.locator(".board-stats data").count()).toBe(60);
});

it("puts urgent values first in panels that scroll, and marks a line that has ended", async () => {
  const states = new Map([
    [35, 0],
    [36, 2],
    [37, 3],
  ]);
  const samples = Array.from({ length: 40 }, (_, index) => ({
    name: "pump_state",
    value: states.get(index) ?? 1,
    labels: [{ name: "pump", value: `p${index + 10}` }],
  }));
  const reports = Array.from({ length: 30 }, (_, index) => ({
    hostId: "plant",
    timestampMs: BigInt(Date.now() - 5_000 - (29 - index) * 60_000),
    samples: index < 10 ? samples : samples.slice(0, -1),
  }));
  await site.broker.monitor.push({ reports });
  const thresholds = [{ tone: "good" }, { value: 2, tone: "warning" }, { value: 3, tone: "bad" }];
  const pumps = (type: string, title = type, pattern = ".+") => ({
    type,
    title,
    thresholds,
    width: 8,
    height: 8,
    queries: [{ expr: `sum by (pump) (pump_state{pump=~"${pattern}"})` }],
  });
  const lists = ["stat", "gauge", "table"];
  const panels = [...lists.map((type) => pumps(type)), pumps("timeseries"), pumps("stat", "few", "p4[5-7]")];
  await client().createBoard({ name: "Pumps", layout: { rows: [{ panels }] } });
  const page = await site.open("#/boards/Pumps");
  const first = async (title: string) =>
    (await panel(page, title).locator("data").allTextContents()).slice(0, 4).join();
  for (const title of lists) {
    await panel(page, title).getByText("Critical: 1 · Warning: 1").waitFor();
    expect(await first(title), title).toBe("3,2,0,1");
  }
  await expect.poll(() => first("few"), waiting).toBe("0,2,3");
  expect(await panel(page, "timeseries").getByRole("listitem").first().textContent()).toMatch(/^p49.*until/);
  expect(await panel(page, "timeseries").getByText("until").count()).toBe(1);
  await press(page, "pump");
  await expect.poll(() => first("table"), waiting).toBe("1,1,1,1");
});

it("undoes a saved edit, imports an export, and says that a range exceeds the retention", async () => {
  const charts = ["One", "Two"].map((title) => ({ title, query: "vector(1)" }));
  const { name, revision } = (await client().createBoard({ name: "Edited", charts })).board!;
  await client().updateBoard({ name, revision, charts: charts.slice(1) });
  const page = await site.open("#/boards/Edited?from=now-90d");
  await page.getByText("beyond the retention").waitFor();
  await press(page, "History", "Restore");
  await panel(page, "One").waitFor();
  const [file] = await Promise.all([page.waitForEvent("download"), press(page, "Export")]);
  await press(page, "Delete", "Delete board", "Import board");
  await page.locator("[type=file]").setInputFiles(await file.path());
  await press(page, "Import");
  await panel(page, "One").waitFor();
  expect(await stored(name)).toMatchObject({ charts });
});
