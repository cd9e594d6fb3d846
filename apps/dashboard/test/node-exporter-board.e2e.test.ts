import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { freePort } from "../../../tools/harness/free-port.ts";
import { grafanaDashboards } from "../../../tools/harness/grafana-dashboards.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { accessibilityProblems, chartValues, figureOf, overflowPx } from "./support/inspection.ts";
import { setUpSite } from "./support/site.ts";

const isFull = process.env.MON_TEST === "full";
const root = resolve(import.meta.dirname, "../../..");
const exporter = resolve(root, ".mon/node-exporter/bin/prometheus-node-exporter");
/** Dashboard 1860 of grafana.com. */
const dashboard = resolve(grafanaDashboards, "node-exporter-full.json");
const collectors = ["cpu", "filesystem", "loadavg", "meminfo", "netdev", "stat", "time", "uname"];

describe.runIf(isFull && existsSync(exporter) && existsSync(dashboard))("Node Exporter Full", () => {
  const site = setUpSite({ hasFleet: false });

  async function ask(query: string, atMs: number): Promise<number> {
    const params = new URLSearchParams({ query, time: `${atMs / 1_000}` });
    const { data } = await (await fetch(`${site.broker.httpUrl}/api/v1/query?${params}`)).json();
    return Number(data.result[0]?.value[1]);
  }

  async function scrapeExporter(): Promise<void> {
    const address = `127.0.0.1:${await freePort()}`;
    const { args, env } = appCommand("agent");
    const children = [
      spawn(
        exporter,
        [
          `--web.listen-address=${address}`,
          "--collector.disable-defaults",
          // Debian excludes the loopback device by default.
          "--collector.netdev.device-exclude=^$",
          ...collectors.map((name) => `--collector.${name}`),
        ],
        { stdio: "ignore" },
      ),
      spawn(
        process.execPath,
        [
          ...args,
          "--broker",
          site.broker.grpcUrl,
          "--interval",
          "1s",
          "--scrape",
          `http://${address}/metrics`,
        ],
        { env, stdio: "ignore" },
      ),
    ];
    onTestFinished(() => {
      for (const child of children) child.kill("SIGKILL");
    });
    await vi.waitFor(
      async () => expect(await ask("count_over_time(node_load1[5m])", Date.now())).toBeGreaterThan(4),
      waiting,
    );
  }

  it("shows a real node_exporter with the values of the query API and the right units", async () => {
    await scrapeExporter();
    const endMs = Math.floor(await ask("timestamp(node_load1)", Date.now())) * 1_000;
    const page = await site.open(
      `#/boards?from=${new Date(endMs - 120_000).toISOString()}&to=${new Date(endMs).toISOString()}`,
    );
    await page.getByRole("button", { name: "Import from Grafana" }).click();
    await page.locator("[type=file]").setInputFiles(dashboard);
    await page.getByRole("button", { name: "Import", exact: true }).click();
    const panel = (name: string) => page.getByRole("region", { name, exact: true });

    for (const [title, query, text] of [
      ["RAM Total", "node_memory_MemTotal_bytes", /^[\d.]+\s[MGT]iB$/],
      ["RAM Used", "100 * (1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes)", /^[\d.]+\s%$/],
      ["CPU Cores", 'count(node_cpu_seconds_total{mode="idle"})', /^\d+$/],
      ["Uptime", "node_time_seconds - node_boot_time_seconds", /^[\d.]+\s(s|min|h|d)$/],
    ] as const) {
      const figure = panel(title).locator("data");
      expect(await figureOf(figure), title).toBeCloseTo(await ask(query, endMs), 6);
      expect(await figure.textContent()).toMatch(text);
    }
    const free = (await chartValues(page, "Memory Basic")).get("Free")!;
    for (const [atMs, value] of free) expect(value).toBe(await ask("node_memory_MemFree_bytes", atMs));
    expect(await panel("CPU Basic").getByRole("list").textContent()).toMatch(/Idle[\d.]+\s%/);
    expect(await panel("Network Traffic Basic").getByRole("list").textContent()).toMatch(
      /Rx lo[\d.]+\s[kMG]?bit\/s/,
    );
    expect([await overflowPx(page), await accessibilityProblems(page)]).toEqual([0, []]);
  });
});
