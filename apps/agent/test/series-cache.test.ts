import { reportBytes } from "@mon/client/internal";
import { targetOf } from "@mon/prometheus-config";
import { expect, test } from "vitest";
import { createRandom } from "../../../tools/bench/random.ts";
import { DecimalReader } from "../src/scrape/decimal.ts";
import { LineReader } from "../src/scrape/lines.ts";
import { Scrape } from "../src/scrape/scrape.ts";
import { ReportWriter, type ScrapeReport } from "../src/scrape/scrape-reports.ts";
import { SeriesCache } from "../src/scrape/series-cache.ts";

const target = targetOf(new URL("http://127.0.0.1:9100/metrics"), { ownHostId: "web-1", intervalMs: 15_000 });
const random = createRandom(1);
const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)]!;

async function scrapeWith(cache: SeriesCache, body: string, isOpenMetrics: boolean, timestampMs: number) {
  const scrape = new Scrape(target, cache, timestampMs);
  const reader = new LineReader(scrape, cache, isOpenMetrics);
  const failure = await reader.read(Buffer.from(body)).catch((error: Error) => error.message);
  const reports: ScrapeReport[] = [];
  scrape.finish(new ReportWriter("web-1", (report) => reports.push(report)), [], failure === undefined, 0);
  for (const report of reports)
    expect(Buffer.from(reportBytes(report, 0).bytes).equals(report.encoded.bytes)).toBe(true);
  return {
    failure,
    scraped: scrape.scraped,
    families: failure === undefined && scrape.scraped > 0 ? reader.families() : [],
    samples: reports.flatMap((report) =>
      report.samples.filter(({ stale }) => !stale).map((sample) => [report.timestampMs, sample]),
    ),
  };
}

test.each([false, true])(
  "a response gives the same canonical reports with and without a cache (OpenMetrics: %s)",
  async (isOpenMetrics) => {
    const comments = [
      "# TYPE a gauge",
      "# TYPE a counter",
      "# TYPE b counter",
      "# HELP a Ä",
      "# HELP a Äb",
      "# note",
      "",
    ];
    const labels = [
      'x="1",y="2"',
      'y="2",x="1"',
      'x="1"',
      'x="12"',
      'xx="} 1"',
      'x="\uff5e"',
      'x="😀"',
      `x="${"0".repeat(200)}"`,
    ];
    const texts = [
      ...comments,
      "a",
      "a1",
      "b_total",
      ' a {z="1"}',
      '{"a.b"}',
      ...labels.map((each) => `a{${each}}`),
    ];
    const unusual = [
      "NaN",
      "+Inf",
      "1e999",
      "1e",
      "0x1",
      ".5",
      "5.",
      "1\r",
      "1 ",
      " 1",
      "1 # {} 2",
      "1 1e3",
      "1 -5",
      "",
      "1\n# EOF",
    ];
    const cache = new SeriesCache();
    let lines: string[] = [];
    for (let round = 0; round < 1_500; round++) {
      if (round % 50 === 0) lines = Array.from({ length: 10 }, () => pick(texts));
      if (random() < 0.3) lines.splice(random() * lines.length, pick([0, 1]), ...pick([[], [pick(texts)]]));
      const nowMs = 1_800_000_000_000 + round * 15_000;
      const usual = ["0", "-0", "17", "-1.25e+09", `3 ${(nowMs - 500) / (isOpenMetrics ? 1_000 : 1)}`];
      const printed = lines.map((text) =>
        comments.includes(text) ? text : `${text} ${pick(random() < 0.05 ? unusual : usual)}`,
      );
      const body = printed.join("\n") + (random() < 0.9 ? "\n# EOF\n" : pick(["", "\n"]));
      expect(await scrapeWith(cache, body, isOpenMetrics, nowMs), body).toEqual(
        await scrapeWith(new SeriesCache(), body, isOpenMetrics, nowMs),
      );
    }
  },
);

test.each(["", "invalid\n"])(
  "the cache stays bounded when each response has new series and ends with %j",
  async (end) => {
    const cache = new SeriesCache();
    for (let round = 0; round < 30; round++) {
      const body = Array.from({ length: 100 }, (_, i) => `a{id="${round}-${i}"} 1\n`).join("") + end;
      await scrapeWith(cache, body, false, 1_800_000_000_000 + round);
      expect(Math.max(cache.lines.length, cache.series.length)).toBeLessThanOrEqual(end === "" ? 100 : 1_200);
    }
  },
);

test("numbers are read exactly as Number reads them", () => {
  const digits = (): string => String(Math.floor(random() * 10 ** Math.ceil(random() * 12)));
  const exponent = (): string => `${pick(["e", "E-", "e+0"])}${Math.floor(random() * 35)}`;
  const texts = Array.from(
    { length: 20_000 },
    () => pick(["", "-"]) + digits() + pick(["", `.${digits()}`]) + pick(["", exponent()]),
  );
  texts.push("9007199254740993", "900719925474099.3", "4.9e-324", "1.7976931348623157e308");
  const reader = new DecimalReader();
  expect(texts.filter((text) => !Object.is(reader.read(Buffer.from(text), 0), Number(text)))).toEqual([]);
});
