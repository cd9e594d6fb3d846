import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { expect, it } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { Program } from "../../../tools/harness/program.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { messages } from "../src/targets/messages.ts";
import { accessibilityProblems, overflowPx, screenshot } from "./support/inspection.ts";
import { setUpSite } from "./support/site.ts";

const isFull = process.env.MON_TEST === "full";
const site = setUpSite({ hasFleet: false });

function targetOf(port: number, lastError = ""): object {
  const instance = `127.0.0.1:${port}`;
  return {
    job: "node",
    state: lastError === "" ? "TARGET_STATE_UP" : "TARGET_STATE_DOWN",
    url: `http://${instance}/metrics`,
    labels: { instance, job: "node", team: "<b>db</b>" },
    discoveredLabels: { __address__: instance, __meta_filepath: "/etc/prometheus/nodes.json" },
    lastError,
    scrapedAtMs: Date.now(),
    durationMs: 12,
  };
}

it.runIf(isFull)("leads from a failing source to each target's state, error and labels", async () => {
  const dropped = {
    job: "node",
    state: "TARGET_STATE_DROPPED",
    discoveredLabels: { __address__: "127.0.0.1:1" },
  };
  const agent = {
    hostId: "web-1",
    jobs: [{ name: "node", activeTargets: 2, droppedTargets: 1 }, { name: "api" }],
    targets: [targetOf(9100), targetOf(9101, "connect ECONNREFUSED 127.0.0.1:9101"), dropped],
    problems: ["job api: http discovery fails: HTTP 503"],
  };
  await fetch(`${site.broker.httpUrl}/mon.v1.TargetService/ReportTargets`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ agent }),
  });
  const page = await site.open("#/");
  await page.getByRole("link", { name: "http discovery fails" }).click();
  const rows = page.getByRole("table", { name: "node" }).locator("tbody tr");
  await page.getByText("1 of 2 up").waitFor();
  expect(await rows.allTextContents()).toEqual([
    expect.stringMatching(/^Down.*ECONNREFUSED.*team=<b>db<\/b>/),
    expect.stringMatching(/^Up.*:9100\/metrics/),
  ]);
  await page.getByRole("checkbox", { name: "dropped" }).check();
  await rows.getByText("Dropped").waitFor();
  await rows.first().getByText("Labels before relabeling").click();
  await screenshot(page, "targets");
  expect(await accessibilityProblems(page)).toEqual([]);
  await page.getByRole("searchbox").fill("refused");
  await expect.poll(() => rows.count()).toBe(1);
  await page.setViewportSize({ width: 375, height: 700 });
  await expect.poll(() => overflowPx(page)).toBe(0);
});

it.runIf(isFull)("shows the targets of a real agent in both languages", { timeout: 120_000 }, async () => {
  await using exporter = createServer(({ url }, response) =>
    url === "/metrics" ? response.end("orders 1\n") : response.writeHead(503).end(),
  );
  await once(exporter.listen(0, "127.0.0.1"), "listening");
  const targets = [`127.0.0.1:${(exporter.address() as AddressInfo).port}`];
  const static_configs = [
    { targets, labels: { instance: "good" } },
    { targets, labels: { instance: "bad", __metrics_path__: "/broken" } },
  ];
  await using temp = await TempDirectory.create();
  const config = {
    global: { scrape_interval: "1s" },
    scrape_configs: [{ job_name: "shop", static_configs }],
  };
  await writeFile(join(temp.path, "prometheus.yml"), JSON.stringify(config));
  const { args, env } = appCommand("agent");
  const broker = `--broker=http://127.0.0.1:${site.broker.grpcPort}`;
  const { program } = await Program.start(
    process.execPath,
    [...args, broker, "--host-id=scraper", "--prometheus-config=prometheus.yml"],
    { cwd: temp.path, env: { ...env, HOME: temp.path }, until: /started/ },
  );
  await using _agent = program;
  for (const [locale, t] of Object.entries(messages)) {
    const page = await site.open("#/targets", { locale });
    const rows = page.getByRole("table", { name: "shop" }).locator("tbody tr");
    await expect
      .poll(() => rows.allTextContents(), waiting)
      .toEqual([
        expect.stringMatching(new RegExp(`^${t.states.down}.*/broken.*503.*scraper`)),
        expect.stringMatching(new RegExp(`^${t.states.up}.*/metrics.*scraper`)),
      ]);
    await page.getByPlaceholder(t.search).fill("instance=good");
    await expect.poll(() => rows.count()).toBe(1);
  }
});
