import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { grafanaDashboards } from "../../../tools/harness/grafana-dashboards.ts";
import { runToEnd } from "./support/run.ts";

let broker: BrokerProcess;
const board = (...args: string[]) => runToEnd(["board", ...args, "--broker", broker.address]);

beforeAll(async () => {
  broker = await BrokerProcess.start();
}, 120_000);
afterAll(() => broker[Symbol.asyncDispose]());

describe("monctl board", { timeout: 120_000 }, () => {
  it("imports a dashboard, says what it left out, and replaces a board only on request", async () => {
    const file = join(broker.dataDir, "shop.json");
    const panels = [
      { type: "stat", title: "Up", targets: [{ expr: "up" }, { refId: "B", expr: "sum(" }] },
      { type: "text", title: "Notes" },
    ];
    writeFileSync(file, JSON.stringify({ title: "Shop", panels }));
    expect((await board("import", file, "--dry-run")).stdout).toMatch(
      /panel +type text +Notes\nquery .* Up \(B\)\n\nShop: would import 1 of 2 panels/,
    );
    expect((await board("list", "-q")).stdout).toBe("");
    expect((await board("import", file)).stdout).toContain("imported 1 of 2");
    expect((await board("import", file)).stderr).toContain("--replace");
    await board("import", file, "--replace");
    expect(JSON.parse((await board("list", "--json")).stdout).boards).toMatchObject([
      { name: "Shop", panels: 1, revision: 2 },
    ]);
    expect((await board("delete", "Shop")).stdout).toBe("Shop: deleted\n");
    expect((await board("delete", "Shop")).stderr).toContain('there is no board "Shop"');
  });

  it("undoes an edit, and imports what it has exported", async () => {
    const file = join(broker.dataDir, "edited.json");
    const store = (json: string) => {
      writeFileSync(file, json);
      return board("import", file, "--replace");
    };
    const panel = {
      type: "singlestat",
      timeFrom: "5m",
      valueMaps: [{ value: "0", text: "Down" }],
      targets: [{ expr: "up" }],
    };
    await store(JSON.stringify({ title: "Edited", panels: [panel] }));
    const { stdout: exported } = await board("export", "Edited");
    expect((await board("undo", "Edited")).stderr).toContain("no earlier version");
    await store(JSON.stringify({ title: "Edited", panels: [panel, panel] }));
    await board("undo", "Edited");
    expect(JSON.parse((await board("history", "Edited", "--json")).stdout).history).toMatchObject([
      { panels: 2 },
      { panels: 1 },
    ]);
    expect((await board("export", "Edited")).stdout).toBe(exported);
    await board("delete", "Edited");
    await store(exported);
    expect((await board("export", "Edited")).stdout).toBe(exported);
  });

  it.runIf(existsSync(grafanaDashboards))(
    "imports at least 90 % of the panels of each public dashboard",
    async () => {
      for (const file of readdirSync(grafanaDashboards)) {
        const { panelsConverted, panelsFound } = JSON.parse(
          (await board("import", join(grafanaDashboards, file), "--json")).stdout,
        );
        expect(panelsConverted / panelsFound, file).toBeGreaterThanOrEqual(0.9);
      }
    },
  );
});
