import { fileURLToPath } from "node:url";
import { create } from "@bufbuild/protobuf";
import { createClient } from "@connectrpc/connect";
import { AccessRole, AlertSchema, BoardService, type RuleGroup } from "@mon/proto";
import type { Page } from "playwright-core";
import { beforeAll, expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { translatedAlert } from "../src/alerts/starter-summaries.ts";
import { Format } from "../src/i18n/format.ts";
import { Fleet } from "./support/fleet.ts";
import { accessibilityProblems } from "./support/inspection.ts";
import { setUpSite } from "./support/site.ts";

const isFull = process.env.MON_TEST === "full";
const routes = fileURLToPath(new URL("fixtures/alertmanager.yml", import.meta.url));
const site = setUpSite({
  args: ["--set", "alerts.everyMs=1s", "--alertmanager-config", routes],
  hasFleet: false,
});
const place = { file: "console", group: "console" };
let token: string;

const bearing = (text = token) => ({ headers: { authorization: `Bearer ${text}` } });
const groups = async (): Promise<RuleGroup[]> =>
  (await site.broker.alerts.listRuleGroups({}, bearing())).groups;
const ruleNamed = async (wanted: string) =>
  (await groups()).flatMap(({ rules }) => rules).find(({ name }) => name === wanted);
const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).last().click();
const alertPath = (name: string) =>
  vi.waitFor(async () => `#/alerts/${(await ruleNamed(name))!.alerts[0]!.fingerprint}`, waiting);

async function signIn(page: Page): Promise<void> {
  await page.getByPlaceholder("mon_…").fill(token);
  await page.keyboard.press("Enter");
}

async function open(hash: string, locale = "en-US"): Promise<Page> {
  const page = await site.open(hash, { locale });
  await signIn(page);
  await page.getByRole("heading", { level: 1 }).waitFor();
  // From here on, a request that the broker refuses fails the test.
  site.visitor.excuse(/401/);
  return page;
}

beforeAll(async () => {
  await (await Fleet.create(site.broker)).report();
  const admin = await site.broker.admin.createToken({ role: AccessRole.ADMIN });
  ({ token } = await site.broker.admin.createToken(
    { role: AccessRole.OPERATOR, note: "Ann" },
    bearing(admin.token),
  ));
});

// These tests build on each other.
it.runIf(isFull)("creates a rule from a chart with a preview, and the rule survives a crash", async () => {
  const page = await open("#/explore?expr=max(last_over_time(node_load1[1h]))");
  await page.getByRole("link", { name: "Create alert rule" }).click();
  await page.getByLabel("Name", { exact: true }).fill("LoadHigh");
  await page.getByLabel("Threshold").fill("0");
  await page.getByLabel("Pending period").fill("0s");
  await page.locator(".alert-track span").first().waitFor();
  await page.getByText("Labels, annotations and more").click();
  await page.getByRole("group", { name: "Labels", exact: true }).getByRole("button", { name: "Add" }).click();
  await page.getByLabel("Name 1").fill("team");
  await page.getByLabel("Value 1").fill("shop");
  await page.getByLabel("Summary").fill("{{ $value");
  await click(page, "Save rule");
  await page.getByRole("alert").getByText('annotation "summary"').waitFor();
  expect(await accessibilityProblems(page)).toEqual([]);
  await page.getByLabel("Summary").fill("load is {{ $value }}");
  await click(page, "Save rule");
  await page.getByRole("link", { name: "LoadHigh", exact: true }).waitFor();
  await page.close();
  site.visitor.excuse(/400/);

  await site.broker.kill();
  site.broker = await site.broker.restart();
  await expect
    .poll(() => ruleNamed("LoadHigh"), waiting)
    .toMatchObject({
      query: "max(last_over_time(node_load1[1h])) > 0",
      labels: { severity: "warning", team: "shop" },
    });
});

it.runIf(isFull)(
  "shows an alert's route and inhibition, and acknowledges and silences it in the token's name",
  async () => {
    await site.broker.alerts.editRule(
      { ...place, rule: { name: "ShopDown", query: "vector(1)" } },
      bearing(),
    );
    const page = await open(await alertPath("LoadHigh"));
    await page.getByRole("region", { name: "Route" }).getByText("shop-on-call").waitFor();
    await page.getByText("Inhibited", { exact: true }).waitFor();
    await page.getByRole("link", { name: "ShopDown" }).waitFor();
    await click(page, "Acknowledge");
    await page.getByLabel("Comment").fill("looking");
    await click(page, "Acknowledge");
    await page.getByText("Acknowledged by Ann").waitFor();
    expect(await accessibilityProblems(page)).toEqual([]);
    await click(page, "Unacknowledge");
    await page.getByRole("dialog").getByRole("button", { name: "Unacknowledge" }).click();
    await page.getByText("Acknowledged by Ann").waitFor({ state: "detached" });
    await click(page, "Silence");
    await page.getByLabel("Comment").fill("deploying");
    await page.getByRole("button", { name: /^Silence for/ }).click();
    await page.getByText("deploying — Ann").waitFor();
  },
);

it.runIf(isFull)("edits and deletes a rule, but does not overwrite another user's change", async () => {
  const page = await open("#/alerts/rules/console/console/LoadHigh");
  await page.getByRole("link", { name: "Edit" }).click();
  await page.getByLabel("Threshold").fill("99");
  const editor = page.url();
  const previous = (await ruleNamed("LoadHigh"))!;
  await site.broker.alerts.editRule({ ...place, previous, rule: { ...previous, forMs: 60_000n } }, bearing());
  await click(page, "Save rule");
  await page.getByText("was changed or removed after you opened it").waitFor();
  await page.getByText("your changes on top of another user's").waitFor();
  await page.reload();
  expect(await page.getByLabel("Threshold").inputValue()).toBe("99");
  await click(page, "Save rule");
  await page.getByRole("table", { name: "console" }).getByText("> 99").waitFor();
  expect(await ruleNamed("LoadHigh")).toMatchObject({ forMs: 60_000n, labels: previous.labels });
  await page.goto(editor);
  await click(page, "Delete");
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await expect.poll(() => ruleNamed("LoadHigh"), waiting).toBeUndefined();
  site.visitor.excuse(/409/);
});

it.runIf(isFull)(
  "keeps an unsaved rule through a lost response and a new sign-in, until it is cancelled",
  async () => {
    const page = await open("#/alerts/rules/new?expr=node_load1");
    await page.getByLabel("Name", { exact: true }).fill("Unsaved");
    await page.getByLabel("Threshold").fill("42");
    await page.route("**/EditRule", (route) => route.abort());
    await click(page, "Save rule");
    await page.getByText("The broker did not confirm the change").waitFor();
    await page.context().clearCookies();
    await signIn(page);
    await page.getByText("Your unsaved changes were restored.").waitFor();
    expect(await page.getByLabel("Threshold").inputValue()).toBe("42");
    await page.getByRole("link", { name: "Cancel" }).click();
    await page.getByRole("link", { name: "New rule" }).waitFor();
    await page.goBack();
    expect(await page.getByLabel("Threshold").inputValue()).toBe("");
    site.visitor.excuse(/401|ERR_FAILED/);
  },
);

it.runIf(isFull)("keeps an unsaved board through a reload, but not after signing out", async () => {
  const boards = createClient(BoardService, site.broker.transport);
  await boards.createBoard({ name: "Load", charts: [{ title: "Load", query: "node_load1" }] }, bearing());
  const page = await open("#/boards/Load");
  page.on("dialog", (dialog) => void dialog.accept());
  await click(page, "Edit");
  await click(page, "Duplicate");
  await page.reload();
  await click(page, "Save");
  await click(page, "Save board");
  await click(page, "Edit");
  expect((await boards.getBoard({ name: "Load" }, bearing())).board?.charts).toHaveLength(2);
  await click(page, "Duplicate");
  await Promise.all([page.waitForEvent("load"), click(page, "Sign out")]);
  await signIn(page);
  await page.getByRole("button", { name: "Edit", exact: true }).waitFor();
  site.visitor.excuse(/401/);
});

it.runIf(isFull)("sorts the rules of all groups by cost", async () => {
  const page = await open("#/alerts/rules");
  await page.getByRole("radio", { name: "By cost" }).check();
  const cells = page.getByRole("table", { name: "Most expensive rules" }).locator("data");
  await cells.first().waitFor();
  const costs = await cells.evaluateAll((all) => all.map((each) => Number(each.getAttribute("value"))));
  expect(costs[0]).toBeGreaterThan(0);
  expect(costs).toEqual([...costs].sort((a, b) => b - a));
});

it.runIf(isFull)("has a Chinese summary for each starter rule", async () => {
  const page = await open(await alertPath("MonWatchdog"), "zh-CN");
  await page.getByText("此告警始终触发").waitFor();
  const format = new Format("zh", "UTC", Date.now);
  for (const group of (await groups()).filter(({ file }) => file === "starter"))
    for (const { name, annotations } of group.rules) {
      const alert = create(AlertSchema, { labels: { alertname: name }, annotations, value: 1 });
      expect(translatedAlert(alert, group, "zh", format).annotations.summary, name).toMatch(
        /^[^{]*\p{sc=Han}[^{]*$/u,
      );
    }
});
