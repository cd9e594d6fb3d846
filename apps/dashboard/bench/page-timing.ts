import { setTimeout as delay } from "node:timers/promises";
import type { Page } from "playwright-core";

/** Returns the time from the start of the navigation to the end of the first frame with each of some elements, in milliseconds. */
export function timesUntil(page: Page, selectors: readonly string[]): Promise<number[]> {
  return page.evaluate(async (all) => {
    const drawn = (): Promise<void> => new Promise((done) => requestAnimationFrame(() => setTimeout(done)));
    const timesMs: number[] = [];
    for (const selector of all) {
      while (document.querySelector(selector) === null) await new Promise((done) => setTimeout(done, 5));
      await drawn();
      timesMs.push(performance.now());
    }
    return timesMs;
  }, selectors);
}

/** Scrolls an element by some pixels in every frame. @returns the duration of each frame in milliseconds */
export function scrollFrames(
  page: Page,
  selector: string,
  frames: number,
  stepPx: number,
): Promise<number[]> {
  return page.evaluate(
    async (scroll) => {
      const element = document.querySelector(scroll.selector)!;
      const timesMs = [await new Promise(requestAnimationFrame)];
      while (timesMs.length <= scroll.frames) {
        element.scrollTop += scroll.stepPx;
        timesMs.push(await new Promise(requestAnimationFrame));
      }
      return timesMs.slice(1).map((atMs, index) => atMs - timesMs[index]!);
    },
    { selector, frames, stepPx },
  );
}

/** Counts a page's requests for some seconds. @returns the mean, and the most within any one second */
export async function requestRate(page: Page, seconds: number): Promise<{ mean: number; peak: number }> {
  const startMs = await page.evaluate(() => performance.now());
  await delay(seconds * 1_000);
  const all = await page.evaluate(() =>
    performance.getEntriesByType("resource").map(({ startTime }) => startTime),
  );
  const timesMs = all.filter((atMs) => atMs >= startMs);
  const within = (fromMs: number): number =>
    timesMs.filter((atMs) => atMs >= fromMs && atMs < fromMs + 1_000).length;
  return { mean: timesMs.length / seconds, peak: Math.max(0, ...timesMs.map(within)) };
}
