import { AccessRole } from "@mon/proto";
import type { Page } from "playwright-core";
import { beforeAll, expect, it } from "vitest";
import { setUpSite } from "./support/site.ts";

const site = setUpSite({ args: ["--set", "alerts.starterRules=false"], hasFleet: false });
const tokens = new Map<string, string>();
const bearing = (name: string) => ({ headers: { authorization: `Bearer ${tokens.get(name)}` } });

async function open(name: string, hash: string, locale = "en-US"): Promise<Page> {
  const page = await site.open(hash, { locale });
  await page.getByPlaceholder("mon_…").fill(tokens.get(name) ?? name);
  await page.keyboard.press("Enter");
  site.visitor.excuse(/401|403/);
  return page;
}

beforeAll(async () => {
  const { admin, monitor } = site.broker;
  await monitor.push({
    reports: [{ hostId: "web-1", timestampMs: BigInt(Date.now()), samples: [{ name: "load", value: 1 }] }],
  });
  tokens.set("Root", (await admin.createToken({ role: AccessRole.ADMIN, note: "Root" })).token);
  const { OPERATOR, READER, AGENT } = AccessRole;
  for (const [note, role] of Object.entries({ Ann: OPERATOR, Bob: OPERATOR, Eve: READER, Bot: AGENT }))
    tokens.set(note, (await admin.createToken({ role, note }, bearing("Root"))).token);
});

it.each([
  ["Eve", []],
  ["Ann", ["Start maintenance", "New board"]],
  ["Root", ["Start maintenance", "New board", "Create token"]],
])("offers %s only the changes of that role: %j", async (name, expected) => {
  const page = await open(name, "#/settings");
  await page.getByText(`Signed in as ${name}`).waitFor();
  const offered = [];
  for (const [route, content, action] of [
    ["/hosts/web-1", "State history", "Start maintenance"],
    ["/boards", "No boards yet", "New board"],
    ["/settings/tokens", /needs an admin's token|Ann/, "Create token"],
  ] as const) {
    await page.goto(`${site.broker.httpUrl}/#${route}`);
    await page.getByRole("main").getByText(content).first().waitFor();
    if ((await page.getByRole("button", { name: action }).count()) > 0) offered.push(action);
  }
  expect(offered).toEqual(expected);
});

it.each([
  ["Bot", "角色 agent 无权执行此操作"],
  ["mon_wrong", "该令牌不属于此集群"],
])("says in Chinese why %s cannot sign in", async (name, reason) => {
  const page = await open(name, "#/", "zh-CN");
  await page.getByText(reason).waitFor();
  await page.reload();
  await page.getByText("需要令牌或证书。").waitFor();
});

it("names the author of each rule of a file, also after a restart", async () => {
  for (const name of ["Ann", "Bob"]) {
    const page = await open(name, "#/alerts/rules/new?expr=load");
    await page.getByLabel("Name", { exact: true }).fill(`By${name}`);
    await page.getByLabel("Threshold").fill("5");
    await page.getByRole("button", { name: "Save rule" }).click();
    await page.getByRole("link", { name: `By${name}`, exact: true }).waitFor();
    await page.close();
  }
  await site.broker.stop();
  site.broker = await site.broker.restart();
  const english = await open("Eve", "#/alerts/rules/console/console/ByAnn");
  await english.getByText(/Changed by .*Ann/).waitFor();
  const chinese = await open("Eve", "#/alerts/rules/console/console/ByBob", "zh-CN");
  await chinese.getByText(/修改者 .*Bob/).waitFor();
});
