import { setTimeout as delay } from "node:timers/promises";
import { twoDigits, whole } from "../figures.ts";
import { differenceOf, valuesOfResponse } from "../queries/fleet/answers.ts";
import { fetchAgain } from "../queries/fleet/fetch-again.ts";
import { scrapeLive } from "../queries/fleet/load.ts";
import { pathOf, type Question, questionsOf } from "../queries/fleet/questions.ts";
import { liveIntervalMs } from "../queries/fleet/run.ts";
import type { Fleet } from "../queries/fleet/workload.ts";
import { markdownTable } from "../table.ts";

export interface RefreshRun {
  readonly fleet: Fleet;
  readonly rounds: number;
  readonly writerUrl: string;
  readonly readerUrl: string;
}

/** The total time of a question in all rounds. */
interface Total {
  readonly name: string;
  cachedMs: number;
  uncachedMs: number;
}

const hourMs = 3_600_000;
const pauseMs = 5_000;

/** Times the questions that cover the whole history, and returns the results as Markdown. @throws if a cached value is wrong */
export async function measureRefreshes(run: RefreshRun): Promise<string> {
  const { fleet, writerUrl, readerUrl } = run;
  const questions = questionsOf(fleet).filter(({ requests }) =>
    requests.every(
      (request) => request.kind === "range" && request.range.endMs - request.range.startMs > hourMs,
    ),
  );
  const live = {
    ...fleet,
    intervalMs: liveIntervalMs,
    scrapes: hourMs / liveIntervalMs,
    endMs: Date.now() + hourMs,
    replacementScrape: 1,
  };
  const ended = new AbortController();
  const [totals] = await Promise.all([
    timeRounds(run, questions).finally(() => ended.abort()),
    scrapeLive(writerUrl, live, ended.signal),
  ]);
  for (const url of questions.flatMap((question) => urlsOf(readerUrl, question))) {
    const [cached, computed] = [await get(url), await get(uncached(url))].map(valuesOfResponse);
    const { values, different } = differenceOf(computed!, cached!, 1e-9);
    if (values === 0 || different > 0)
      throw new Error(`${different} of ${values} cached values are wrong: ${url}`);
  }
  return render(run, totals);
}

async function timeRounds(
  { readerUrl, rounds }: RefreshRun,
  questions: readonly Question[],
): Promise<Total[]> {
  await delay(liveIntervalMs);
  // Opening the dashboards fills the cache.
  for (const question of questions) await timeOf(urlsOf(readerUrl, question));
  const totals = questions.map(({ name }) => ({ name, cachedMs: 0, uncachedMs: 0 }));
  for (let round = 0; round < rounds; round++) {
    await delay(pauseMs);
    const urls = questions.map((question) => urlsOf(readerUrl, question));
    for (const [i, total] of totals.entries()) total.cachedMs += await timeOf(urls[i]!);
    for (const [i, total] of totals.entries()) total.uncachedMs += await timeOf(urls[i]!.map(uncached));
  }
  return totals;
}

/** Moves the ranges of a question to the present, aligned to their steps. The last step includes the newest samples. */
function urlsOf(baseUrl: string, { requests }: Question): string[] {
  return requests.flatMap((request) => {
    if (request.kind !== "range") return [];
    const { stepMs } = request.range;
    const steps = Math.floor((request.range.endMs - request.range.startMs) / stepMs);
    const endMs = Math.ceil(Date.now() / stepMs) * stepMs;
    return baseUrl + pathOf({ ...request, range: { startMs: endMs - steps * stepMs, endMs, stepMs } });
  });
}

/**
 * A query that names its look-back bypasses the cache, even if it names the default. The space gives it another text, because a broker
 * chooses the thread of a query by how long the same text took before.
 */
function uncached(url: string): string {
  return `${url.replace("?query=", "?query=+")}&lookback_delta=5m`;
}

async function timeOf(urls: readonly string[]): Promise<number> {
  const startMs = performance.now();
  for (const url of urls) await get(url);
  return performance.now() - startMs;
}

async function get(url: string): Promise<string> {
  const response = await fetchAgain(url, { headers: { "accept-encoding": "identity" } });
  const body = await response.text();
  if (!response.ok) throw new Error(`${url} returned ${response.status}: ${body}`);
  return body;
}

function render({ fleet, rounds }: RefreshRun, totals: readonly Total[]): string {
  const sum = (field: "cachedMs" | "uncachedMs"): number =>
    totals.reduce((ms, total) => ms + total[field], 0);
  const all = { name: "**all panels**", cachedMs: sum("cachedMs"), uncachedMs: sum("uncachedMs") };
  return [
    `Two brokers share a Redis with ${(fleet.scrapes * fleet.intervalMs) / hourMs} hours of ${fleet.hosts} node_exporters. One receives a scrape of each host every ${liveIntervalMs / 1_000} s, and the other`,
    `answers the queries. The times are means of ${rounds} refreshes. Afterwards, all cached values equalled the computed ones.`,
    "",
    markdownTable(
      ["panels", "cached, ms", "uncached, ms", "ratio"],
      [...totals, all].map(({ name, cachedMs, uncachedMs }) => [
        name,
        whole(cachedMs / rounds),
        whole(uncachedMs / rounds),
        twoDigits(cachedMs / uncachedMs),
      ]),
    ),
  ].join("\n");
}
