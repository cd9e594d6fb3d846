import { readFile } from "node:fs/promises";
import { createClient } from "@connectrpc/connect";
import { BoardService } from "@mon/proto";
import type { Page } from "playwright-core";
import { expect, it } from "vitest";
import { HOSTILE_TEXTS } from "./support/fleet.ts";
import { accessibilityProblems, chartValues, countActions, routeOf } from "./support/inspection.ts";
import { setUpSite } from "./support/site.ts";

const site = setUpSite();
const waiting = { timeout: 60_000 };

function explore(params: Record<string, string>): Promise<Page> {
  return site.open(`#/explore?${new URLSearchParams(params)}`);
}

it("shows a rate summed by region within three actions, with the values of the query API", async () => {
  const page = await site.open("#/");
  const actions = await countActions(page);
  await page.getByRole("navigation").getByRole("link", { name: "Explore" }).click();
  await page.getByRole("searchbox", { name: "Search metrics" }).fill("requests");
  await page.getByRole("link", { name: "http_requests_total by region" }).click();
  const lines = await chartValues(page, "http_requests_total, sum by region");
  expect(await actions()).toBe(3);
  const query = await page.getByRole("textbox", { name: "PromQL query" }).innerText();
  expect(query).toBe("sum by (region) (rate(http_requests_total[10m]))");
  const [atMs] = lines.get("eu")!.keys();
  const response = await fetch(
    `${site.broker.httpUrl}/api/v1/query?${new URLSearchParams({ query, time: `${atMs! / 1_000}` })}`,
  );
  const { result } = (await response.json()).data;
  expect([...lines.keys()]).toEqual(["eu", "us"]);
  for (const { metric, value } of result)
    expect(lines.get(metric.region)!.get(atMs!)).toBeCloseTo(Number(value[1]), 9);
  expect(await accessibilityProblems(page)).toEqual([]);
});

it("completes names from the broker, marks errors, and suggests a misspelt metric", async () => {
  const page = await explore({});
  const editor = page.getByRole("textbox", { name: "PromQL query" });
  await editor.pressSequentially("node_lo");
  await page.getByRole("option", { name: "node_load1" }).click();
  await editor.pressSequentially("/2{");
  await page
    .getByRole("status")
    .filter({ hasText: /^1:\d+: / })
    .waitFor();
  await editor.fill("max(node_laod1)");
  await editor.press("Enter");
  await page.getByText("There is no metric node_laod1").waitFor();
  await page.getByRole("status").getByRole("link", { name: "node_load1" }).click();
  await page.getByRole("figure", { name: "max(node_load1)" }).locator("canvas").waitFor();
  expect(await editor.innerText()).toBe("max(node_load1)");
});

it("picks a metric by the keyboard, and draws a counter of some hosts as its increase per second", async () => {
  const page = await explore({
    hosts: "web-eu-01",
    metric: "system_network_io_bytes_total",
    series: "receive",
  });
  const lines = await chartValues(page, /^system_network_io_bytes_total/);
  expect([...lines.keys()]).toEqual(["receive"]);
  for (const value of lines.get("receive")!.values()) expect(value).toBeCloseTo(2_048, 3);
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

it("pins, reorders, unpins, renames and deletes, and does not overwrite another user's change", async () => {
  const client = createClient(BoardService, site.broker.transport);
  const stored = async () => (await client.listBoards({})).boards;
  const page = await explore({ metric: "node_load1" });
  const press = (name: string) => page.getByRole("button", { name, exact: true }).last().click();
  await press("Pin to board");
  await page.getByLabel("Chart title").fill("Load");
  await page.getByLabel("Name of the new board").fill("eu/db 值班");
  await press("Pin chart");
  await page.getByRole("link", { name: "Open board" }).click();
  await page.getByRole("figure", { name: "Load" }).locator("canvas").waitFor();

  await press("Edit");
  const { name, revision, charts } = (await stored())[0]!;
  const added = ["Two", "Three"].map((title) => ({ title, query: "vector(1)" }));
  await client.updateBoard({ name, revision, charts: [...charts, ...added] });
  await press("Save");
  await page.getByText("Another user has changed this board").waitFor();
  site.visitor.excuse(/409/);
  await press("Cancel");
  await page.getByRole("figure", { name: "Three" }).waitFor();

  await press("Edit");
  await page.getByLabel("Name", { exact: true }).fill("On call");
  await page.getByRole("button", { name: "Move up" }).last().press("Enter");
  await page.keyboard.press("Enter");
  await press("Unpin");
  expect(await accessibilityProblems(page)).toEqual([]);
  await press("Save");
  await page.getByRole("heading", { name: "On call" }).waitFor();
  expect(await stored()).toMatchObject([
    { name: "On call", charts: [{ title: "Three" }, { title: "Load" }] },
  ]);

  await press("Delete");
  await press("Delete board");
  await page.getByText("No boards yet").waitFor();
});

it("zooms into a selection that is made with the keyboard", async () => {
  const page = await explore({ expr: "max(node_load1)" });
  await page.getByRole("application").press("Shift+Home");
  await page.keyboard.press("Enter");
  await page.getByRole("dialog").getByRole("button", { name: "Zoom" }).press("Enter");
  await expect.poll(() => page.url(), waiting).toMatch(/from=\d{4}-/);
});
