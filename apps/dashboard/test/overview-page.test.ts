import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Locator, Page } from "playwright-core";
import { describe, expect, it } from "vitest";
import { damagedPromql, damagedRoutes } from "./support/damaged-routes.ts";
import { PAGE_DIR, setUpSite } from "./support/site.ts";
import { StandInBroker } from "./support/stand-in-broker.ts";

const site = setUpSite({ hasFleet: false, args: ["--set", "alerts.everyMs=1s"] });

const host = (page: Page, id: string): Locator => page.locator(`[id="host-${id}"]`);

describe("an empty broker", () => {
  it("shows a command that makes a host appear with its value", async () => {
    const page = await site.open("#/");
    await page.getByRole("heading", { name: "No host yet" }).waitFor();
    expect(await page.locator(".health").textContent()).toBe("Ready: No host has reported yet.");
    const command = await page.locator(".command code").first().textContent();
    await promisify(execFile)("sh", ["-c", command!]);
    await page.getByText("All well").waitFor();
    await page.getByRole("link", { name: "Hosts" }).click();
    await host(page, "web-1").getByText("room_temperature_celsius 21.5\u00a0°C").waitFor();
  });
});

describe("a broker with a damaged store", () => {
  it("says what is wrong, and that its answers are partial", async () => {
    await using damaged = new StandInBroker(PAGE_DIR, damagedRoutes, damagedPromql);
    const page = await site.visitor.open(await damaged.start(), "#/");
    await page.getByText("The store is damaged").waitFor();
    expect(await page.locator(".health").textContent()).toBe("The store is damaged.");
    await page.getByRole("link", { name: "Hosts" }).click();
    const notes = page.locator(".partial", { hasText: "block 12 of host web-1 is damaged" });
    await expect.poll(() => notes.count()).toBe(2);
  });
});
