import { expect, it, vi } from "vitest";
import type { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { encodeWrite, type SentSeries, snappyLiteral } from "../../../tools/harness/encode-write.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { ask } from "./support/prometheus.ts";

const isFull = process.env.MON_TEST === "full";
const ids = ["a", "b", "c"];
const hosts = Array.from({ length: 60 }, (_, i) => `web-${i}`);
const seriesPerHost = 10;

async function post(broker: BrokerProcess, series: readonly SentSeries[]): Promise<[number, string]> {
  const body = snappyLiteral(encodeWrite(series)) as Buffer<ArrayBuffer>;
  const response = await fetch(`${broker.httpUrl}/api/v1/write`, { method: "POST", body });
  return [response.status, await response.text()];
}

const scrapeAt = (timestampMs: number, value: number) =>
  hosts.flatMap((instance) =>
    Array.from({ length: seriesPerHost }, (_, i) => ({
      labels: { __name__: "load", core: `${i}`, instance },
      samples: [[timestampMs, value] as const],
    })),
  );

const metricOf = async ({ httpUrl }: BrokerProcess, name: string): Promise<number> =>
  metricValue(await (await fetch(`${httpUrl}/metrics`)).text(), name);

it.each(isFull ? ["embedded stores", "a shared Redis"] : ["embedded stores"])(
  "with %s, remote write goes to the owners, and one that is paused or killed neither loses samples nor undoes a delete (P1, P3, P9)",
  async (store) => {
    const redis = store === "a shared Redis" ? await startDeployment("standalone") : undefined;
    await using _ = { [Symbol.asyncDispose]: async () => await redis?.stop() };
    const settings = redis === undefined ? [] : redisSettings(redis).flatMap((setting) => ["--set", setting]);
    await using cluster = await BrokerCluster.start(ids, settings);
    await cluster.settled(ids);
    const [a, b, c] = ids.map((id) => cluster.broker(id)) as [BrokerProcess, BrokerProcess, BrokerProcess];
    const startMs = Date.now() - 60_000;
    let scrapes = 0;
    const scrape = async (broker: BrokerProcess): Promise<void> => {
      const series = scrapeAt(startMs + scrapes++, 1);
      await vi.waitFor(async () => expect(await post(broker, series)).toEqual([204, ""]), waiting);
    };

    await vi.waitFor(async () => {
      for (const broker of [a, b, c]) await scrape(broker);
      expect(await metricOf(a, "mon_forwarded_samples_total")).toBeGreaterThan(0);
    }, waiting);

    // The owners' rejections are counted in the response of the receiver.
    const tooNew = scrapeAt(Date.now() + 86_400_000, 1);
    await vi.waitFor(async () => {
      expect(await post(a, tooNew)).toEqual([
        400,
        expect.stringMatching(/^600 samples rejected: samples of web-/),
      ]);
    }, waiting);

    // What was forwarded to a paused owner waits in its socket, and must not undo a delete when it resumes.
    c.signal("SIGSTOP");
    const doomed = scrapeAt(startMs, 1).map((one) => ({
      ...one,
      labels: { ...one.labels, __name__: "doomed" },
    }));
    const small = doomed.filter(({ labels }) => labels.core === "0").slice(0, 30);
    const stored = async (broker: BrokerProcess, series: readonly SentSeries[]) =>
      await vi.waitFor(async () => expect(await post(broker, series)).toEqual([204, ""]), waiting);
    await Promise.all([stored(a, doomed), stored(b, small)]);
    const remove = `${a.httpUrl}/api/v1/admin/tsdb/delete_series?match[]=doomed`;
    await vi.waitFor(async () => expect((await fetch(remove, { method: "POST" })).status).toBe(204), {
      ...waiting,
      timeout: 120_000,
    });
    c.signal("SIGCONT");
    await cluster.settled(ids);
    await scrape(c);

    c.signal("SIGSTOP");
    await Promise.all([scrape(a), scrape(b)]);
    const last = Promise.all([scrape(a), scrape(b)]);
    await c.kill();
    await last;
    await cluster.restart("c");
    await vi.waitFor(async () => {
      const { data } = await ask(b.httpUrl, "sum(count_over_time(load[1h]))", Date.now() / 1_000);
      expect(data.result).toMatchObject([
        { value: [expect.anything(), `${scrapes * hosts.length * seriesPerHost}`] },
      ]);
      expect((await ask(b.httpUrl, "doomed[1h]", Date.now() / 1_000)).data.result).toEqual([]);
    }, waiting);
  },
);
