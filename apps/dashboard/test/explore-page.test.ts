import { Aggregation } from "@mon/proto";
import { beforeAll, expect, it } from "vitest";
import { routeOf } from "./support/inspection.ts";
import { machineReports } from "./support/machine.ts";
import { rangeOf, valuesOf } from "./support/section-charts.ts";
import { setUpSite } from "./support/site.ts";

const site = setUpSite({ hasFleet: false });

beforeAll(async () => {
  for (const reports of machineReports(["alpha", "beta"], Date.now()))
    await site.broker.monitor.push({ reports });
});

it("draws a counter as its increase a second", async () => {
  const page = await site.open("#/explore?hosts=alpha&metric=system_disk_io_bytes_total");
  const lines = await valuesOf(page, "system_disk_io_bytes_total");
  const [values] = lines.values();
  const expected = await rangeOf(
    site.broker,
    "alpha",
    "system_disk_io_bytes_total",
    [...values!.keys()],
    Aggregation.RATE,
  );
  expect(values).toEqual(expected);
  await page.getByText("increase a second").waitFor();
  expect(await page.locator(".legend-table td").first().textContent()).toMatch(/[KM]iB\/s$/);
});

it("shows what hosts call themselves as text, whatever it is", async () => {
  const samples = ["<img src=x onerror=alert(1)>", "<b>bold</b>"].map((text) => ({
    name: "markup",
    value: 1,
    labels: [{ name: "label", value: text }],
  }));
  await site.broker.monitor.push({
    reports: [{ hostId: "markup", timestampMs: BigInt(Date.now() - 5_000), samples }],
  });
  const page = await site.open("#/explore?hosts=markup&metric=markup");
  await page.getByRole("rowheader", { name: "<b>bold</b>" }).first().waitFor();
  expect(await page.locator("img").count()).toBe(0);
});

it("picks a metric by the keyboard", async () => {
  const page = await site.open("#/explore");
  const picker = page.getByRole("combobox", { name: "Metric" });
  await picker.focus();
  await page.keyboard.type("load 1m");
  await page.keyboard.press("Enter");
  expect(routeOf(page)).toBe("#/explore?metric=system_cpu_load_average_1m");
  expect(await page.getByRole("listbox").count()).toBe(0);
});
