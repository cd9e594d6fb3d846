import { expect, it } from "vitest";
import { setUpSite } from "./support/site.ts";

const site = setUpSite({ hasFleet: false, args: ["--set", "alerts.everyMs=1s"] });

it("lists an alert, begins with it, silences it, and ends the silence", async () => {
  const rule = `{alert: Hot, expr: vector(31) > 30, labels: {severity: critical, instance: alpha},
      annotations: {summary: "alpha is hot"}}`;
  await site.broker.alerts.applyRules({ name: "shop", text: `groups: [{name: shop, rules: [${rule}]}]` });
  try {
    const page = await site.open("#/");
    await page.locator(".health").first().getByText("alpha is hot (Hot since").waitFor();
    await page.getByRole("link", { name: "Alerts" }).click();
    const row = page.getByRole("row", { name: "Hot alpha is hot" });
    await row.waitFor();
    expect(await row.textContent()).toMatch(/critical.*31.*instance=alpha/);
    await row.getByRole("button", { name: "31" }).click();
    const chart = page.locator("#alerts figure");
    expect(await chart.locator("figcaption").textContent()).toBe("vector(31)last hour31");
    await page.getByLabel("Silence Hot").selectOption("1 hour");
    await row.getByText("silenced").waitFor();
    const { silences } = await site.broker.alerts.listSilences({});
    expect(silences[0]!.matchers.map(({ label }) => label).sort()).toEqual([
      "alertname",
      "instance",
      "severity",
    ]);
    await page.getByRole("region", { name: "Silences" }).getByRole("button", { name: "End silence" }).click();
    await page.getByLabel("Silence Hot").waitFor();
  } finally {
    await site.broker.alerts.removeRules({ name: "shop" });
  }
});
