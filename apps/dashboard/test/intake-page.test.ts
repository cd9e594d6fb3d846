import { expect, it } from "vitest";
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
  const row = page.locator(".rejections tr", { hasText: "Host id invalid" });
  await row.waitFor();
  const counted = status.intake!.rejections.reduce((sum, { count }) => sum + count, 0n);
  const shown = await page
    .locator(".rejections data")
    .evaluateAll((cells) => cells.map((cell) => cell.getAttribute("value")));
  expect(shown.reduce((sum, value) => sum + BigInt(value!), 0n)).toBe(counted);
  expect(await row.textContent()).toContain("Use letters, digits");
  const over = page.locator(".facts dl > div", { hasText: "Series over limit" }).locator("dd");
  expect(await over.textContent()).toBe(String(status.store!.seriesOverLimit));
});
