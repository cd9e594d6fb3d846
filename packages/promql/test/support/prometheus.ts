import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import type { Labels, SeriesSamples } from "../../src/index.ts";
import { parseNumber } from "../../src/syntax/literals.ts";

/** A series in a response from Prometheus. */
export interface AnsweredSeries {
  readonly metric: Readonly<Record<string, string>>;
  readonly values: readonly (readonly [timestampMs: number, value: number])[];
}

/** The folder that has both `prometheus` and `promtool`: the repository's own, or one on PATH. */
export function prometheusFolder(): string | undefined {
  const own = path.join(import.meta.dirname, "../../../../.mon/promtool/bin");
  return [own, ...(process.env.PATH ?? "").split(path.delimiter)].find((folder) =>
    ["prometheus", "promtool"].every((name) => existsSync(path.join(folder, name))),
  );
}

/** A Prometheus on loopback that has given series, and scrapes nothing. */
export class PrometheusServer implements AsyncDisposable {
  readonly #folder: string;
  readonly #process: ChildProcess;
  readonly #url: string;

  private constructor(folder: string, process: ChildProcess, url: string) {
    this.#folder = folder;
    this.#process = process;
    this.#url = url;
  }

  /** @param binaries - the folder of `prometheus` and `promtool` */
  static async start(binaries: string, series: readonly SeriesSamples[]): Promise<PrometheusServer> {
    const folder = await mkdtemp(path.join(os.tmpdir(), "mon-prometheus-"));
    const samplesFile = path.join(folder, "samples.txt");
    const configFile = path.join(folder, "prometheus.yml");
    await writeFile(samplesFile, openMetrics(series));
    await writeFile(configFile, "{}\n");
    const storage = path.join(folder, "storage");
    const importing = ["tsdb", "create-blocks-from", "openmetrics", samplesFile, storage];
    execFileSync(path.join(binaries, "promtool"), importing, { stdio: "ignore" });
    const child = spawn(
      path.join(binaries, "prometheus"),
      [
        `--config.file=${configFile}`,
        `--storage.tsdb.path=${storage}`,
        "--storage.tsdb.retention.time=100y",
        "--web.listen-address=127.0.0.1:0",
      ],
      { stdio: ["ignore", "ignore", "pipe"] },
    );
    const log: string[] = [];
    for await (const line of createInterface(child.stderr!)) {
      log.push(line);
      const address = /msg="Listening on" address=(\S+)/.exec(line)?.[1];
      if (address === undefined) continue;
      // Discard further output, so that it cannot fill the pipe.
      child.stderr!.resume();
      const server = new PrometheusServer(folder, child, `http://${address}`);
      await server.#ready();
      return server;
    }
    throw new Error(`Prometheus ended before it listened:\n${log.join("\n")}`);
  }

  /** Returns the result of a range query, or undefined when Prometheus rejects it. */
  async queryRange(
    query: string,
    { startMs, endMs, stepMs }: { readonly startMs: number; readonly endMs: number; readonly stepMs: number },
  ): Promise<readonly AnsweredSeries[] | undefined> {
    const body = new URLSearchParams({
      query,
      start: String(startMs / 1_000),
      end: String(endMs / 1_000),
      step: String(stepMs / 1_000),
    });
    const response = await fetch(`${this.#url}/api/v1/query_range`, { method: "POST", body });
    const answer = (await response.json()) as {
      data?: { result: { metric: Record<string, string>; values: [number, string][] }[] };
    };
    return answer.data?.result.map(({ metric, values }) => ({
      metric,
      values: values.map(([seconds, value]) => [Math.round(seconds * 1_000), parseNumber(value)] as const),
    }));
  }

  /** Returns the query as formatted by Prometheus. */
  async format(query: string): Promise<string | undefined> {
    const response = await fetch(`${this.#url}/api/v1/format_query?${new URLSearchParams({ query })}`);
    return ((await response.json()) as { data?: string }).data;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = once(this.#process, "exit");
    this.#process.kill();
    await ended;
    await rm(this.#folder, { recursive: true });
  }

  async #ready(): Promise<void> {
    while ((await fetch(`${this.#url}/-/ready`)).status !== 200)
      await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

function openMetrics(series: readonly SeriesSamples[]): string {
  const lines: string[] = [];
  for (const { labels, timestampsMs, values } of series) {
    const name = seriesText(labels);
    for (const [i, value] of values.entries()) lines.push(`${name} ${value} ${timestampsMs[i]! / 1_000}`);
  }
  return `${lines.join("\n")}\n# EOF\n`;
}

function seriesText(labels: Labels): string {
  const others = [...labels].filter(([name]) => name !== "__name__");
  return `${labels.get("__name__")}{${others.map(([name, value]) => `${name}="${value}"`).join(",")}}`;
}
