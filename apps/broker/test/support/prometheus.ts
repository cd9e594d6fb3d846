import { writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import type { BrokerProcess } from "../../../../tools/harness/broker-process.ts";
import { Program } from "../../../../tools/harness/program.ts";

const binaries = resolve(import.meta.dirname, "../../../../.mon/promtool/bin");

/** What the query API answers. */
export interface Answer {
  readonly status: string;
  readonly data: { readonly result: readonly { metric: object; values: readonly [number, string][] }[] };
}

/** Sends an instant PromQL query to a server. */
export async function ask(url: string, query: string, atSeconds: number): Promise<Answer> {
  const response = await fetch(
    `${url}/api/v1/query?${new URLSearchParams({ query, time: String(atSeconds) })}`,
  );
  return (await response.json()) as Answer;
}

/** The raw samples that a server has of some series, by the series' labels. */
export async function samplesOf(
  url: string,
  query: string,
  atSeconds: number,
): Promise<Map<string, readonly unknown[]>> {
  const { data } = await ask(url, query, atSeconds);
  return new Map(
    data.result.map(({ metric, values }) => [JSON.stringify(Object.entries(metric).sort()), values]),
  );
}

/** A real Prometheus that scrapes a broker, makes one series by a rule, and writes all it has to that broker. */
export class Prometheus implements AsyncDisposable {
  readonly url: string;
  readonly #program: Program;
  readonly #folder: string;
  readonly #target: string;

  private constructor(url: string, program: Program, folder: string, target: string) {
    this.url = url;
    this.#program = program;
    this.#folder = folder;
    this.#target = target;
  }

  static async start(folder: string, broker: BrokerProcess): Promise<Prometheus> {
    const rules =
      "groups: [{ name: a, interval: 1s, rules: [{ record: 'job:up:sum', expr: 'sum by (job) (up)' }] }]\n";
    await writeFile(join(folder, "rules.yml"), rules);
    const target = `127.0.0.1:${broker.httpPort}`;
    await configure(folder, target, []);
    const args = [
      "--config.file=prometheus.yml",
      "--storage.tsdb.path=data",
      "--web.enable-lifecycle",
      "--web.listen-address=127.0.0.1:0",
    ];
    const until = /msg="Listening on" address=(\S+)/;
    const { program, found } = await Program.start(join(binaries, "prometheus"), args, {
      cwd: folder,
      until,
    });
    return new Prometheus(`http://${found}`, program, folder, target);
  }

  /** Scrapes the broker under these names, too, from now on. */
  async scrape(...instances: readonly string[]): Promise<void> {
    await configure(this.#folder, this.#target, instances);
    const { ok, status } = await fetch(`${this.url}/-/reload`, { method: "POST" });
    if (!ok) throw new Error(`Prometheus did not reload its configuration: ${status}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#program[Symbol.asyncDispose]();
  }
}

async function configure(folder: string, target: string, instances: readonly string[]): Promise<void> {
  const named = instances.map((instance) => `{ targets: ['${target}'], labels: { instance: ${instance} } }`);
  const targets = [`{ targets: ['${target}'] }`, ...named].join(", ");
  const queue = "{ batch_send_deadline: 200ms, min_backoff: 50ms }";
  await writeFile(
    join(folder, "prometheus.yml"),
    `global: { scrape_interval: 1s }
rule_files: [rules.yml]
scrape_configs: [{ job_name: broker, static_configs: [${targets}] }]
remote_write: [{ url: 'http://${target}/api/v1/write', queue_config: ${queue} }]
remote_read: [{ url: 'http://${target}/api/v1/read', read_recent: true, required_matchers: { job: agent } }]
`,
  );
}
