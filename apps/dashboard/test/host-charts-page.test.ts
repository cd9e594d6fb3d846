import { Aggregation, Kind } from "@mon/proto";
import type { Locator, Page } from "playwright-core";
import { beforeAll, expect, it } from "vitest";
import { figureOf, routeOf } from "./support/inspection.ts";
import { machineReports } from "./support/machine.ts";
import { rangeOf, valuesOf } from "./support/section-charts.ts";
import { setUpSite } from "./support/site.ts";

const site = setUpSite({ hasFleet: false });

const host = (page: Page, id: string): Locator => page.locator(`[id="host-${id}"]`);

beforeAll(async () => {
  for (const reports of machineReports(["alpha", "beta"], Date.now()))
    await site.broker.monitor.push({ reports });
});

it("shows the last values that the query API has", async () => {
  const page = await site.open("#/hosts");
  const latest = await site.broker.query.queryLatest({ hosts: ["alpha"] });
  const value = (name: string, labels: Record<string, string>): number =>
    latest.hosts[0]!.values.find(
      ({ sample }) =>
        sample?.name === name &&
        sample.labels.every((label) => (labels[label.name] ?? label.value) === label.value),
    )!.sample!.value;
  await host(page, "alpha").locator(".cpu data").waitFor();
  expect(await figureOf(host(page, "alpha").locator(".cpu data"))).toBe(
    value("system_cpu_utilization_ratio", { cpu_mode: "busy" }),
  );
  expect(await figureOf(host(page, "alpha").locator(".memory data"))).toBe(
    value("system_memory_utilization_ratio", { system_memory_state: "used" }),
  );
  expect(await figureOf(host(page, "alpha").locator(".load data"))).toBe(
    value("system_cpu_load_average_1m", {}),
  );
  const seen = await host(page, "alpha").locator(".seen time").getAttribute("datetime");
  expect(Date.parse(seen!)).toBe(Number(latest.hosts[0]!.lastSeenMs));
  expect(await host(page, "alpha").locator(".seen").textContent()).toContain("Fresh");
});

it("draws the means that the query API gives for the same instants", async () => {
  const page = await site.open("#/hosts?hosts=alpha,beta");
  const lines = await valuesOf(page, "CPU");
  expect([...lines.keys()]).toEqual(["alpha", "beta"]);
  for (const [hostId, values] of lines) {
    const times = [...values.keys()];
    expect(times.length).toBeGreaterThan(3);
    const expected = await rangeOf(
      site.broker,
      hostId,
      "system_cpu_utilization_ratio",
      times,
      Aggregation.AVG,
      "busy",
    );
    expect(values).toEqual(expected);
  }
});

it("shows and draws a host that reports under node_exporter's names", async () => {
  const nowMs = Date.now();
  const reports = Array.from({ length: 30 }, (_, index) => {
    const counter = (name: string, perSecond: number, label: string, value: string) => {
      const labels = [{ name: label, value }];
      return { name, value: perSecond * (1_000 + index), kind: Kind.COUNTER, labels };
    };
    const samples = [
      counter("node_cpu_seconds_total", 0.75, "mode", "idle"),
      counter("node_network_receive_bytes_total", 2_048, "device", "eth0"),
      counter("node_network_transmit_bytes_total", 1_024, "device", "eth0"),
    ];
    return { hostId: "scraped", timestampMs: BigInt(nowMs - (29 - index) * 1_000), samples };
  });
  await site.broker.monitor.push({ reports });
  const page = await site.open("#/hosts?hosts=scraped");
  await host(page, "scraped").locator(".cpu data").waitFor();
  expect(await figureOf(host(page, "scraped").locator(".cpu data"))).toBe(0.25);
  const [cpu] = (await valuesOf(page, "CPU")).values();
  expect(new Set(cpu!.values())).toEqual(new Set([0.25]));
  expect([...(await valuesOf(page, "Network")).keys()]).toEqual(["received", "sent"]);
});

it("shows a host's processor rising when it does", async () => {
  const page = await site.open("#/hosts?hosts=riser");
  const push = (value: number, ageMs: number): Promise<unknown> => {
    const sample = { name: "system_cpu_utilization_ratio", value, kind: Kind.GAUGE };
    return site.broker.monitor.push({
      reports: [{ hostId: "riser", timestampMs: BigInt(Date.now() - ageMs), samples: [sample] }],
    });
  };
  for (let second = 30; second >= 8; second--) await push(0.05, second * 1_000);
  const headline = page.locator(".chart", { hasText: "CPU" }).locator("data").first();
  await expect.poll(() => headline.textContent()).toBe("5.0\u00a0%");
  for (let second = 7; second >= 0; second--) await push(0.95, second * 1_000);
  await expect.poll(() => headline.textContent()).toBe("95.0\u00a0%");
}, 40_000);

it("opens in the state that its URL names", async () => {
  const page = await site.open(
    "#/hosts?hosts=beta&metric=system_cpu_load_average_1m&range=1h&q=be&sort=since:desc",
  );
  await host(page, "beta").waitFor();
  expect(await host(page, "alpha").count()).toBe(0);
  expect(await page.getByRole("radio", { name: "1 h" }).isChecked()).toBe(true);
  expect(await page.getByRole("columnheader", { name: "For" }).getAttribute("aria-sort")).toBe("descending");
});

it("is worked by the keyboard alone", async () => {
  const page = await site.open("#/hosts");
  await host(page, "alpha").waitFor();
  await page.getByRole("searchbox").focus();
  await page.keyboard.type("beta");
  await host(page, "alpha").waitFor({ state: "detached" });
  await page.keyboard.press("ArrowDown");
  expect(await page.getByRole("grid").getAttribute("aria-activedescendant")).toBe("host-beta");
  await page.keyboard.press("Enter");
  expect(await host(page, "beta").getAttribute("aria-selected")).toBe("true");
  expect(routeOf(page)).toBe("#/hosts?q=beta&hosts=beta");
  await page.keyboard.press("Escape");
  expect(routeOf(page)).toBe("#/hosts?q=beta");
  await page.keyboard.press("ArrowUp");
  await page.keyboard.press("Escape");
  await host(page, "alpha").waitFor();
});

it("fits windows from 390 to 1440 px wide, light and dark", async () => {
  const page = await site.open("#/hosts?hosts=alpha,beta");
  await valuesOf(page, "CPU");
  for (const width of [390, 640, 768, 1024, 1440]) {
    await page.setViewportSize({ width, height: 900 });
    for (const colorScheme of ["light", "dark"] as const) {
      await page.emulateMedia({ colorScheme });
      const beyond = (): Promise<number> =>
        page.evaluate(() => document.documentElement.scrollWidth - window.innerWidth);
      await expect.poll(beyond, { message: `${width} px, ${colorScheme}` }).toBeLessThanOrEqual(0);
      const drawn = (): Promise<number> =>
        page
          .locator(".charts canvas")
          .first()
          .evaluate((canvas) => canvas.clientWidth);
      const card = (): Promise<number> =>
        page
          .locator(".chart")
          .first()
          .evaluate((element) => element.clientWidth);
      await expect.poll(async () => (await drawn()) - (await card())).toBe(0);
    }
  }
});
