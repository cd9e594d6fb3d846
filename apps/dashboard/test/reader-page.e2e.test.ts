import { createClient } from "@connectrpc/connect";
import { AccessRole, BoardService } from "@mon/proto";
import type { Page } from "playwright-core";
import { expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { setUpSite } from "./support/site.ts";

const isFull = process.env.MON_TEST === "full";
const site = setUpSite({ args: ["--set", "alerts.everyMs=1s", "--set", "alerts.starterRules=false"] });

/** The buttons that change nothing on the broker. A new button fails the test until it is listed here or hidden from readers. */
const READ_ONLY = /^(Copy|CSV|Export|Refresh|Replay|Run|Show all|Show more.*|Sign in|Zoom to the alert)$/;

/** Creates what the views offer changes for: two firing alerts, a silence of one, and a board. @returns the other's fingerprint */
async function createChangeables(): Promise<string> {
  const { alerts, transport } = site.broker;
  const rules = ["Hot", "Quiet"].map((alert) => ({
    alert,
    expr: "vector(1)",
    labels: { instance: "db-eu-01" },
  }));
  await alerts.applyRules({ name: "shop", text: JSON.stringify({ groups: [{ name: "shop", rules }] }) });
  const matchers = [{ label: "alertname", type: "=", value: "Quiet" }];
  await alerts.createSilence({
    silence: { matchers, comment: "planned work", endsAtMs: BigInt(Date.now() + 3_600_000) },
  });
  await createClient(BoardService, transport).createBoard({
    name: "Shop",
    charts: [{ title: "Load", query: "node_load1" }],
  });
  const firing = async (): Promise<string> =>
    (await alerts.listRuleGroups({})).groups[0]!.rules[0]!.alerts[0]!.fingerprint;
  return await vi.waitFor(firing, waiting);
}

async function signIn(token: string): Promise<Page> {
  const page = await site.open("#/settings");
  await page.getByLabel("Token", { exact: true }).fill(token);
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByText("Signed in as").waitFor();
  return page;
}

/** Returns the names of the buttons in the view, except those that sort a table, describe a panel, or toggle a filter or a line of a chart. */
function buttonsOf(page: Page): Promise<string[]> {
  return page
    .locator("main button:not(thead *, h3 *, [aria-pressed])")
    .evaluateAll((buttons) => buttons.map((each) => each.ariaLabel ?? each.textContent.trim()));
}

it.runIf(isFull)(
  "shows a reader no control that they cannot use, in any view",
  { timeout: 300_000 },
  async () => {
    const fingerprint = await createChangeables();
    const adminToken = (await site.broker.admin.createToken({ role: AccessRole.ADMIN })).token;
    const headers = { authorization: `Bearer ${adminToken}` };
    const readerToken = (await site.broker.admin.createToken({ role: AccessRole.READER }, { headers })).token;
    const [admin, reader] = await Promise.all([signIn(adminToken), signIn(readerToken)]);
    // From here on, a request that the broker refuses fails the test.
    site.visitor.excuse(/401/);

    const views: [route: string, content: string, adminsControl?: RegExp][] = [
      ["/", "Host map"],
      ["/hosts", "db-us-01"],
      ["/hosts/db-eu-01", "Hot", /maintenance/i],
      ["/explore?expr=node_load1", "db-us-01", /^Pin to board/],
      ["/boards", "Shop", /^Import/],
      ["/boards/Shop", "db-us-01", /^Delete/],
      ["/changes", "series"],
      ["/alerts", "Hot", /^Silence/],
      [`/alerts/${fingerprint}`, "vector(1)", /^Silence/],
      ["/alerts/rules", "Quiet"],
      ["/alerts/rules/new", "Only operators and admins", /^Save rule/],
      ["/alerts/rules/shop/shop/Hot", "Pending period"],
      ["/alerts/silences", "planned work", /^End/],
      ["/alerts/deliveries", "Receiver", /test/i],
      ["/cluster", "This broker is standalone"],
      ["/settings/storage", "Largest metrics", /^Create token/],
      ["/settings/add-host", "Ask an admin for one", /^Create agent token/],
      ["/settings/intake", "Nothing was rejected"],
      ["/settings/tokens", "This page needs an admin's token", /^Revoke/],
      ["/settings/configuration", "This page needs an admin's token", /^Set /],
    ];
    for (const [route, content, adminsControl] of views) {
      await reader.goto(`${site.broker.httpUrl}/#${route}`);
      if (adminsControl !== undefined) {
        await admin.goto(reader.url());
        await admin.getByRole("main").getByRole("button", { name: adminsControl }).first().waitFor();
      }
      await reader.getByRole("main").getByText(content).first().waitFor({ state: "attached" });
      expect(
        (await buttonsOf(reader)).filter((name) => !READ_ONLY.test(name)),
        route,
      ).toEqual([]);
    }
  },
);
