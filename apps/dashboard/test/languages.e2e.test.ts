import { readFile } from "node:fs/promises";
import { createClient } from "@connectrpc/connect";
import { BoardService } from "@mon/proto";
import type { Page } from "playwright-core";
import { beforeAll, describe, expect, it } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { messages as editorMessages } from "../src/boards/editor/messages.ts";
import { messages as boardMessages } from "../src/boards/messages.ts";
import { messages as exploreMessages } from "../src/explore/messages.ts";
import { messages as hostMessages } from "../src/hosts/messages.ts";
import { messages as overviewMessages } from "../src/overview/messages.ts";
import { messages as tokenMessages } from "../src/settings/tokens/messages.ts";
import { messages as uiMessages } from "../src/ui/messages.ts";
import { FLEET_HOSTS } from "./support/fleet.ts";
import { chartValues } from "./support/inspection.ts";
import { setUpSite } from "./support/site.ts";

const isFull = process.env.MON_TEST === "full";
const site = setUpSite({ args: ["--set", "alerts.everyMs=1s", "--set", "alerts.starterRules=false"] });
const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).last();

beforeAll(async () => {
  const rules = ["db-eu-01", "db-eu-02"].map((instance) => ({
    alert: "Hot",
    expr: "vector(1)",
    labels: { instance, severity: "critical" },
  }));
  await site.broker.alerts.applyRules({
    name: "a",
    text: JSON.stringify({ groups: [{ name: "a", rules }] }),
  });
  await site.broker.hosts.updateHost({ key: "db-eu-01", maintenance: { reason: "new disk" } });
  const charts = [{ title: "Load", query: "node_load1" }];
  await createClient(BoardService, site.broker.transport).createBoard({ name: "Shop", charts });
  // The hosts become healthy, and stay so, only while they report regularly.
  const reporting = setInterval(() => site.fleet.report().catch(() => {}), 1_000);
  return () => clearInterval(reporting);
});

describe.runIf(isFull).each([
  ["en", "en-US"],
  ["zh", "zh-CN"],
] as const)("in %s", (language, locale) => {
  const open = (hash: string): Promise<Page> => site.open(hash, { locale });
  const [hosts, boards, editor] = [hostMessages[language], boardMessages[language], editorMessages[language]];

  it("counts a host in maintenance only as that, on every page", async () => {
    const page = await open("#/");
    await page.getByText(overviewMessages[language].healthy(10, 12)).waitFor();
    await page
      .locator(".overview-legend")
      .getByText(`${hosts.states.healthy} ${hosts.count(10)}`)
      .waitFor();
    await page.goto(`${site.broker.httpUrl}/#/hosts`);
    await button(page, `${hosts.states.healthy} 10`).click();
    await page.getByText(hosts.countOf(10, 12)).waitFor();
    await button(page, `${hosts.states.maintenance} 1`).click();
    await page.getByText(hosts.countOf(11, 12)).waitFor();
    await page.goto(`${site.broker.httpUrl}/#/hosts/db-eu-01`);
    await page.locator("main .ui-badge.is-waiting").getByText(hosts.states.maintenance).waitFor();
  });

  it("searches hosts with commas and spaces, and says why a ninth cannot be compared", async () => {
    const compared = FLEET_HOSTS.slice(4).map(({ id }) => id);
    const page = await open(`#/hosts?compare=${compared}`);
    await page.getByRole("searchbox").fill("region = eu, role=web");
    await page.getByText(hosts.countOf(2, 12)).waitFor();
    expect(await page.getByLabel(hosts.compareHost("web-eu-01")).isDisabled()).toBe(true);
    await page.getByText(hosts.comparedMax(8)).waitFor();
  });

  it.each([
    ["system_cpu_utilization_ratio", "agent"],
    ["node_cpu_seconds_total", "node_exporter"],
    ["system_cpu_time_seconds_total", "collector"],
  ])("charts the use of the CPUs for %s by region", async (metric, reporter) => {
    const page = await open(`#/explore?metric=${metric}&by=region&from=now-20m&to=now-5m`);
    const lines = await chartValues(page, new RegExp(metric));
    const own = FLEET_HOSTS.filter((host) => host.reporter === reporter && host.region === "us");
    const [, values] = [...lines].find(([name]) => name.includes("us"))!;
    expect([...values.values()].at(-1)).toBeCloseTo((own[0]!.cpu + own[1]!.cpu) / 2);
  });

  it("saves the values at the steps of a chart of a month, and not its peaks", async () => {
    const expr = 'label_replace(vector(time()), "a", "1", "", "") or vector(1 / 0)';
    const page = await open(`#/explore?${new URLSearchParams({ expr, from: "now-1M" })}`);
    await page.locator(".explore-footnote").waitFor();
    const download = page.waitForEvent("download");
    await button(page, "CSV").click();
    const rows = (await readFile(await (await download).path(), "utf8")).trim().split("\r\n").slice(1);
    const cells = rows.map((row) => row.split(","));
    expect(Date.now() - Date.parse(cells[0]![0]!)).toBeGreaterThan(27 * 86_400_000);
    for (const [time, ...values] of cells)
      expect(values.sort()).toEqual(["+Inf", `${Date.parse(time!) / 1_000}`]);
  });

  it("does not mark its own query as invalid", async () => {
    const page = await open("#/explore");
    await page.getByRole("textbox", { name: exploreMessages[language].query }).waitFor();
    await page.evaluate(() => {
      // The parser stops after 20 ms, as it does on a busy machine.
      const { now } = Date;
      let lagMs = 0;
      Date.now = () => {
        lagMs += 2;
        return now() + lagMs;
      };
      addEventListener("keydown", () => Object.assign(Date, { now: () => now() + lagMs }), true);
      location.hash = "#/explore?metric=node_cpu_seconds_total&by=region";
    });
    await page.locator(".cm-content").getByText("node_cpu_seconds_total").waitFor();
    const error = page.locator(".explore-query .ui-field-error");
    await expect(error.waitFor({ timeout: 2_000 })).rejects.toThrow("Timeout");
    await page.getByRole("textbox", { name: exploreMessages[language].query }).press("End");
    await page.keyboard.type(" + )");
    await error.waitFor();
  });

  it("checks a panel's times, and asks before Escape discards its text", async () => {
    const page = await open("#/boards/Shop");
    await button(page, boards.edit).click();
    await button(page, editor.addPanel).click();
    await page.getByLabel("PromQL").fill("up");
    await page.getByLabel(editor.range, { exact: true }).fill("five minutes");
    await page.getByText(editor.invalidTime("5m, now/d")).waitFor();
    expect(await button(page, editor.apply).isDisabled()).toBe(true);
    const question = page.getByRole("heading", { name: uiMessages[language].discardTitle });
    for (const state of ["visible", "detached", "visible", "detached", "visible"] as const) {
      await page.keyboard.press("Escape");
      await question.waitFor({ state });
    }
    expect(await page.getByLabel("PromQL").inputValue()).toBe("up");
    await button(page, uiMessages[language].discard).click();
    await expect.poll(() => page.getByRole("dialog").count(), waiting).toBe(0);
  });

  it("does not pin a chart to an existing board that is entered as a new one", async () => {
    const page = await open("#/explore?expr=node_load1");
    await button(page, boards.pin).click();
    await page.getByRole("dialog").getByRole("combobox").selectOption("");
    await page.getByLabel(boards.newBoardName).fill("Shop");
    await page.getByText(boards.nameInUse("Shop")).waitFor();
    expect(await button(page, boards.confirmPin).isDisabled()).toBe(true);
  });

  it("explains a finding", async () => {
    const report = { hostId: "web-eu-01", timestampMs: 1n, samples: [{ name: "old", value: 1 }] };
    await site.broker.monitor.push({ reports: [report] });
    const page = await open("#/");
    const text =
      language === "en"
        ? /Samples from web-eu-01.* were rejected/
        : /来自 web-eu-01.*的样本被拒绝（\p{sc=Han}+）。.*请检查发送端时钟/u;
    await expect
      .poll(() => page.locator(".overview-problems").allTextContents(), waiting)
      .toContainEqual(expect.stringMatching(text));
  });

  it("does not count the broker among the senders that the first token cuts off", async () => {
    const ids = async () => (await site.broker.query.listHosts({})).hosts.map(({ hostId }) => hostId);
    await expect.poll(ids, waiting).toContain(site.broker.nodeId);
    const t = tokenMessages[language];
    const page = await open("#/settings/tokens");
    await button(page, t.create).click();
    await page.getByText(t.cutOff(12, false)).waitFor();
  });
});
