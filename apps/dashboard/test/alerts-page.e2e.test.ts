import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { AlertState } from "@mon/proto";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { HOSTILE_TEXTS } from "./support/fleet.ts";
import {
  accessibilityProblems,
  chartValues,
  countActions,
  overflowPx,
  routeOf,
} from "./support/inspection.ts";
import { setUpSite } from "./support/site.ts";

/** The links of the notifications that the webhook got, by the name of the alert. It refuses those about the alert `Refused`. */
const links = new Map<string, string>();
const webhook = createServer(async (request, response) => {
  const { alerts } = JSON.parse(Buffer.concat(await request.toArray()).toString());
  for (const { labels, generatorURL } of alerts) links.set(labels.alertname, generatorURL);
  const isRefused = alerts[0].labels.alertname === "Refused";
  response.writeHead(isRefused ? 500 : 200).end(isRefused ? "the pager is off" : "");
});
await new Promise<void>((listening) => webhook.listen(0, "127.0.0.1", listening));
afterAll(() => void webhook.close());

const settings = {
  everyMs: "1s",
  groupWaitMs: 0,
  groupIntervalMs: 0,
  starterRules: false,
  "webhook.url": `http://127.0.0.1:${(webhook.address() as AddressInfo).port}`,
};
const site = setUpSite({
  args: Object.entries(settings).flatMap(([key, value]) => ["--set", `alerts.${key}=${value}`]),
});

const RULES = [
  {
    alert: "Hot",
    expr: "vector(31) > 30",
    labels: { severity: "critical", instance: "db-eu-01" },
    annotations: { summary: "db-eu-01 is hot", description: HOSTILE_TEXTS[0], runbook_url: HOSTILE_TEXTS[2] },
  },
  { alert: "Refused", expr: "vector(1)", labels: { severity: "warning", instance: "db-eu-02" } },
  {
    alert: "Errors",
    expr: 'rate(http_requests_total{code="500",region="eu",role="api"}[3m]) > 1',
    for: "2m",
  },
  { alert: "Broken", expr: 'vector(1) + on () http_requests_total{code="500"}' },
];

async function applyRules(name: string, rules: readonly object[]): Promise<void> {
  await site.broker.alerts.applyRules({ name, text: JSON.stringify({ groups: [{ name, rules }] }) });
}

async function openLinkOf(name: string): Promise<Page> {
  await vi.waitFor(() => expect(links.has(name)).toBe(true), waiting);
  const [origin, hash] = links.get(name)!.split("/#");
  return await site.visitor.open(origin!, `#${hash}`);
}

beforeAll(() => applyRules("shop", RULES));

it("leads from the Overview to whether an alert was delivered, and why not, within three actions", async () => {
  const page = await site.open("#/");
  const actions = await countActions(page);
  await page
    .getByRole("navigation")
    .getByRole("link", { name: /^Alerts/ })
    .click();
  const row = page.getByRole("row", { name: "db-eu-01 is hot" });
  expect(await row.textContent()).toMatch(/Firing.*db-eu-01.*31/);
  await page.getByRole("region", { name: "Refused" }).getByRole("rowheader").getByRole("link").click();
  const deliveries = page.getByRole("table", { name: "Deliveries" });
  await deliveries.getByRole("row", { name: /webhook.*Failed.*HTTP 500: the pager is off/ }).waitFor();
  await deliveries.getByRole("row", { name: /log.*Delivered/ }).waitFor();
  expect(await actions()).toBeLessThanOrEqual(3);

  await page.goBack();
  await page.getByRole("searchbox", { name: "Search alerts" }).fill("severity=critical");
  await page.getByRole("region", { name: "Refused" }).waitFor({ state: "detached" });
  await row.waitFor();
  expect(await accessibilityProblems(page)).toEqual([]);
});

it("opens an alert from its notification, with its chart, and with annotations as text", async () => {
  const page = await openLinkOf("Hot");
  await page.getByText(HOSTILE_TEXTS[0]!).waitFor();
  await page.getByText(HOSTILE_TEXTS[2]!).waitFor();
  expect(await page.locator('main img, a[href^="javascript"]').count()).toBe(0);
  const values = (await chartValues(page, "Value and threshold")).get("db-eu-01");
  expect(new Set(values?.values())).toEqual(new Set([31]));
  await page.getByText("vector(31) > 30").waitFor();
  await page.getByRole("row", { name: /webhook.*Delivered/ }).waitFor();
  const hrefOf = (name: string) =>
    page.getByRole("main").getByRole("link", { name, exact: true }).getAttribute("href");
  expect(await hrefOf("db-eu-01")).toMatch(/^#\/hosts\/db-eu-01\?/);
  expect(await hrefOf("Explore")).toMatch(/^#\/explore\?expr=vector%2831%29&/);
  expect(await hrefOf("What changed?")).toMatch(/^#\/changes\?start=.+&end=/);
  expect(await accessibilityProblems(page)).toEqual([]);
});

it("lists an alert that has resolved, and its link still works", async () => {
  const rule = { alert: "Brief", annotations: { summary: "it was {{ $value }}" } };
  await applyRules("brief", [{ ...rule, expr: "vector(7) > 1" }]);
  await vi.waitFor(() => expect(links.has("Brief")).toBe(true), waiting);
  await applyRules("brief", [{ ...rule, expr: "vector(7) > 9" }]);
  await vi.waitFor(async () => {
    const { groups } = await site.broker.alerts.listRuleGroups({});
    expect(groups.find(({ name }) => name === "brief")?.rules[0]?.alerts).toMatchObject([
      { state: AlertState.RESOLVED },
    ]);
  }, waiting);
  const page = await openLinkOf("Brief");
  await page.getByRole("table", { name: "History" }).getByText("Resolved").waitFor();
  await page.getByRole("main").getByRole("link", { name: "Alerts" }).click();
  await page.getByRole("radio", { name: "Resolved 1" }).check();
  await page.getByRole("row", { name: /Resolved.*it was 7/ }).waitFor();
  expect(routeOf(page)).toBe("#/alerts?state=resolved");
});

it("silences only after a preview and a comment, and ends the silence", async () => {
  const page = await site.open("#/alerts");
  const silences = async () => (await site.broker.alerts.listSilences({})).silences;
  await page.getByRole("button", { name: "Silence Hot db-eu-01" }).press("Enter");
  const dialog = page.getByRole("dialog");
  await dialog.getByText("1 active alert will be silenced").waitFor();
  for (const key of ["Enter", "ArrowDown", "ArrowRight", "Space", "Enter"]) await page.keyboard.press(key);
  expect(await silences()).toEqual([]);

  for (const label of ["alertname", "severity"])
    await dialog.getByRole("button", { name: `Remove the condition ${label}` }).click();
  await dialog.getByLabel("Operator 1").selectOption("=~");
  await dialog.getByLabel("Value 1").fill("db-eu-(");
  await dialog.getByRole("alert").waitFor();
  site.visitor.excuse(/400/);
  await dialog.getByLabel("Value 1").fill("db-eu-.*");
  await dialog.getByText("2 active alerts will be silenced").waitFor();
  await dialog.getByRole("radio", { name: "4 h" }).check();
  await dialog.getByLabel("Comment").fill("moving racks");
  expect(await accessibilityProblems(page)).toEqual([]);
  await dialog.getByRole("button", { name: "Silence for 4 h" }).click();
  await page.getByRole("radio", { name: "Silenced 2" }).waitFor();
  const [silence] = await silences();
  expect(silence).toMatchObject({
    comment: "moving racks",
    matchers: [{ label: "instance", type: "=~", value: "db-eu-.*" }],
  });
  expect(Number(silence!.endsAtMs - silence!.startsAtMs) / 3_600_000).toBeCloseTo(4, 1);

  await page.getByRole("link", { name: "Silences" }).click();
  await page.getByRole("button", { name: "End silence" }).click();
  await dialog.getByText("2 active alerts will notify again").waitFor();
  await dialog.getByRole("button", { name: "End now" }).click();
  await page.getByRole("row", { name: /Ended.*moving racks/ }).waitFor();
  site.visitor.excuse(/400/);
});

it("shows the health of rules, and what a rule would have raised last week", async () => {
  const page = await site.open("#/alerts/rules");
  await page.getByRole("row", { name: /Failing.*Broken/ }).waitFor();
  expect(await accessibilityProblems(page)).toEqual([]);
  await page.getByRole("link", { name: "Replay last week: Errors" }).click();
  await page.getByText("It would have fired 2 times, for 2 alerts.").waitFor();
  const timeline = page.getByRole("list", { name: "Alerts that would have fired" });
  expect((await timeline.getByRole("link").allTextContents()).sort()).toEqual(["api-eu-01", "api-eu-02"]);
  expect(await accessibilityProblems(page)).toEqual([]);
  await page.getByLabel("Pending period").fill("1h");
  await page.keyboard.press("Enter");
  await page.getByText("It would not have fired").waitFor();
});

it("lists a posted alert, and links to its sender", async () => {
  const generatorURL = "http://127.0.0.1/job";
  await fetch(`${site.broker.httpUrl}/api/v2/alerts`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify([{ labels: { alertname: "ExportFailed" }, generatorURL }]),
  });
  const page = await site.open("#/alerts");
  await page.getByRole("link", { name: "ExportFailed" }).first().click();
  expect(await page.getByRole("link", { name: "Posted by another program" }).getAttribute("href")).toBe(
    generatorURL,
  );
});

it.runIf(process.env.MON_TEST === "full").each([390, 768, 1440])("fits a window of %i px", async (width) => {
  for (const hash of ["", "/rules", "/silences", "/deliveries", links.get("Hot")!.split("/#/alerts")[1]]) {
    const page = await site.open(`#/alerts${hash}`, {
      viewport: { width, height: 900 },
      colorScheme: "dark",
      locale: "zh-CN",
    });
    await page.locator(".ui-card").first().waitFor();
    expect([await overflowPx(page), await accessibilityProblems(page)]).toEqual([0, []]);
    await page.close();
  }
});
