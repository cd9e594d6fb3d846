import { expect, it } from "vitest";
import { accessibilityProblems, overflowPx, screenshot } from "./support/inspection.ts";
import { setUpSite } from "./support/site.ts";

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

it("leads from a failing source to each target's state, error and labels", async () => {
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
