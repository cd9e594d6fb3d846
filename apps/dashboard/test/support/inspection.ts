import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type axe from "axe-core";
import type { Locator, Page } from "playwright-core";

const axeSource = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/** Returns the serious and critical findings of axe, each with the elements that it concerns. */
export async function accessibilityProblems(page: Page): Promise<string[]> {
  // An evaluated script is not subject to the content security policy.
  if (await page.evaluate(() => !("axe" in window))) await page.evaluate(axeSource);
  const { violations } = await page.evaluate<axe.AxeResults>(
    `axe.run({ preload: false, resultTypes: ["violations"] })`,
  );
  return violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html.slice(0, 160)).join(" | ")}`);
}

/** Returns by how many pixels the page is wider than its window. */
export function overflowPx(page: Page): Promise<number> {
  return page.evaluate(() => Math.max(0, document.documentElement.scrollWidth - innerWidth));
}

/**
 * Counts the user's actions from now on: each click or drag, each entry in a field, and each press of Enter or a shortcut.
 *
 * @returns a function that reads the count
 */
export async function countActions(page: Page): Promise<() => Promise<number>> {
  const counter = await page.evaluateHandle(() => {
    const state = { actions: 0, field: null as EventTarget | null };
    const count = (field: EventTarget | null = null): void => {
      if (field === null || field !== state.field) state.actions++;
      state.field = field;
    };
    addEventListener("pointerdown", () => count(), true);
    addEventListener(
      "input",
      ({ target }) => (target as Element).matches("[type=radio], [type=checkbox]") || count(target),
      true,
    );
    addEventListener(
      "keydown",
      ({ key, ctrlKey }) => (key === "Enter" || (ctrlKey && key === "k")) && count(),
      true,
    );
    return state;
  });
  return () => counter.evaluate(({ actions }) => actions);
}

/** Returns the route in the page's URL, without the time range and zone. */
export function routeOf(page: Page): string {
  return new URL(page.url()).hash.replace(/[?&]from=.*/, "");
}

/** Returns the exact number in a `<data>` element. */
export async function figureOf(data: Locator): Promise<number> {
  return Number(await data.getAttribute("value"));
}

/** Reads the table of a chart: for each line by its name, the values by their timestamps. */
export async function chartValues(
  page: Page,
  title: string | RegExp,
): Promise<Map<string, Map<number, number>>> {
  const table = page.getByRole("figure", { name: title, exact: true }).first().locator("table:has(caption)");
  const cells = await table.evaluate((element) => {
    const names = [...element.querySelectorAll("thead th")].slice(1).map((cell) => cell.textContent);
    return [...element.querySelectorAll("tbody tr")].flatMap((row) =>
      [...row.querySelectorAll("data")].map((cell, index) => ({
        name: names[index] ?? "",
        atMs: Date.parse(row.querySelector("time")!.dateTime),
        value: cell.getAttribute("value"),
      })),
    );
  });
  const lines = new Map<string, Map<number, number>>();
  for (const { name, atMs, value } of cells)
    if (value) lines.set(name, (lines.get(name) ?? new Map()).set(atMs, Number(value)));
  return lines;
}

/** Drags over a chart, between two shares of its time axis. */
export async function dragOver(chart: Locator, from: number, to: number): Promise<void> {
  const area = chart.locator(".u-over");
  await area.scrollIntoViewIfNeeded();
  const { x, y, width, height } = (await area.boundingBox())!;
  const { mouse } = chart.page();
  await mouse.move(x + from * width, y + height / 2);
  await mouse.down();
  await mouse.move(x + to * width, y + height / 2, { steps: 2 });
  await mouse.up();
}

/** Saves a picture of the whole page in the directory `MON_SCREENSHOTS`, if that variable is set. */
export async function screenshot(page: Page, name: string): Promise<void> {
  const directory = process.env.MON_SCREENSHOTS;
  if (directory !== undefined)
    await page.screenshot({ path: join(directory, `${name}.png`), fullPage: true });
}
