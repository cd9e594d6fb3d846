import { expect, it } from "vitest";
import { accessibilityProblems } from "./support/inspection.ts";
import { setUpSite } from "./support/site.ts";

const site = setUpSite({ hasFleet: false });

it("counts rejections by reason as the status does, and says what to do", async () => {
  await site.broker.monitor.push({
    reports: [
      { hostId: "alpha", timestampMs: BigInt(Date.now()), samples: [{ name: "a", value: Number.NaN }] },
      { hostId: "no good", timestampMs: BigInt(Date.now()), samples: [{ name: "a", value: 1 }] },
    ],
  });
  const status = await site.broker.admin.status({});
  const page = await site.open("#/settings/intake");
  const rejections = page.getByRole("table", { name: "Rejections", exact: true });
  const row = rejections.locator("tr", { hasText: "Host id invalid" });
  await row.waitFor();
  const counted = status.intake!.rejections.reduce((sum, { count }) => sum + count, 0n);
  const shown = await rejections
    .locator("data")
    .evaluateAll((cells) => cells.map((cell) => cell.getAttribute("value")));
  expect(shown.reduce((sum, value) => sum + BigInt(value!), 0n)).toBe(counted);
  expect(await row.textContent()).toContain("Use letters, digits");
  const over = page.locator("dl > div", { hasText: "Series over limit" }).locator("dd");
  expect(await over.textContent()).toBe(String(status.store!.seriesOverLimit));
  await rejections.getByRole("link", { name: "alpha" }).waitFor();
  await page.getByRole("radio", { name: "Live" }).check();
  await page.getByRole("figure", { name: "Samples stored" }).locator("canvas").waitFor();
  expect(await accessibilityProblems(page)).toEqual([]);
});

it("shows on the overview what was refused before the page was opened", async () => {
  await fetch(`${site.broker.httpUrl}/api/v1/push`, {
    method: "POST",
    headers: { "content-type": "application/x-protobuf" },
  });
  const page = await site.open("#/");
  await page.getByRole("link", { name: "Writes from 127.0.0.1 were refused (wrong URL path)" }).click();
  const row = page.getByRole("row", { name: "Wrong URL path" });
  expect(await row.textContent()).toMatch(/127.0.0.1.*Send remote write to/);
});
