import { writeFile } from "node:fs/promises";
import path from "node:path";
import { startNeighbour } from "../../harness/neighbour.ts";
import { ensureProgram } from "../../setup.mjs";
import { startBroker } from "../server.ts";
import { corpusSeries, intervalMs } from "./corpus.ts";

/** The values of a host, in the order of the corpus. */
export interface HostReport {
  readonly host: string;
  readonly values: Float64Array;
}

/** The running processes of a contender. They store samples, and start without rules. */
export interface Running {
  /** The ids of the processes that are running now. */
  readonly pids: readonly number[];
  push(reports: readonly HostReport[], timestampMs: number): Promise<void>;
  /** @returns the URL of `/api/v1/rules` */
  startRules(text: string): Promise<string>;
}

/** Where a contender runs. */
export interface Setting {
  /** An empty folder for its data. */
  readonly folder: string;
  readonly alertmanagerUrl: string;
  /** Owns the started processes, and stops them on disposal. */
  readonly stack: AsyncDisposableStack;
}

export const contenders: Readonly<Record<string, (setting: Setting) => Promise<Running>>> = {
  mon: startMon,
  vmalert: startVmalert,
};

async function startMon({ folder, alertmanagerUrl, stack }: Setting): Promise<Running> {
  const file = path.join(folder, "rules.yaml");
  await writeFile(file, "groups: []");
  const settings = {
    ruleFiles: JSON.stringify([file]),
    alertmanagers: JSON.stringify([alertmanagerUrl]),
    starterRules: false,
    log: false,
    everyMs: intervalMs,
  };
  const { promise: serving, resolve } = Promise.withResolvers<string>();
  const { pid } = stack.use(
    await startBroker({
      args: Object.entries(settings).flatMap(([key, value]) => ["--set", `alerts.${key}=${value}`]),
      logged: ({ msg, httpPort }) => {
        if (msg === "serving") resolve(`http://127.0.0.1:${httpPort}`);
      },
    }),
  );
  const url = await serving;
  return {
    pids: [pid],
    async push(hosts, timestampMs) {
      const reports = hosts.map(({ host, values }) => ({
        hostId: host,
        timestampMs,
        samples: corpusSeries.map((series, i) => ({ ...series, value: values[i] })),
      }));
      await post(`${url}/mon.v1.MonitorService/Push`, JSON.stringify({ reports }), "application/json");
    },
    async startRules(text) {
      await writeFile(file, text);
      return `${url}/api/v1/rules`;
    },
  };
}

async function startVmalert({ folder, alertmanagerUrl, stack }: Setting): Promise<Running> {
  const programs = path.dirname(await ensureProgram("vmagent"));
  const pids: number[] = [];
  const start = async (name: string, args: readonly string[]): Promise<string> => {
    const { pid, port } = stack.use(
      await startNeighbour((free) => [
        path.join(programs, name),
        `-httpListenAddr=127.0.0.1:${free}`,
        ...args,
      ]),
    );
    pids.push(pid);
    return `http://127.0.0.1:${port}`;
  };
  // By default, VictoriaMetrics hides the last 30 s from queries.
  const url = await start("victoria-metrics", [
    `-storageDataPath=${folder}/data`,
    "-search.latencyOffset=1s",
  ]);
  return {
    pids,
    async push(hosts, timestampMs) {
      const lines = hosts.flatMap(({ host, values }) =>
        corpusSeries.map(({ name, labels }, i) => {
          const others = labels.map((label) => `,${label.name}="${label.value}"`).join("");
          return `${name}{instance="${host}"${others}} ${values[i]} ${timestampMs}`;
        }),
      );
      await post(`${url}/api/v1/import/prometheus`, lines.join("\n"), "text/plain");
    },
    async startRules(text) {
      const file = path.join(folder, "rules.yaml");
      await writeFile(file, text);
      const vmalert = await start("vmalert", [
        ...[`-rule=${file}`, `-evaluationInterval=${intervalMs}ms`, `-notifier.url=${alertmanagerUrl}`],
        ...[`-datasource.url=${url}`, `-remoteWrite.url=${url}`],
      ]);
      return `${vmalert}/api/v1/rules`;
    },
  };
}

async function post(url: string, body: string, type: string): Promise<void> {
  const response = await fetch(url, { method: "POST", headers: { "content-type": type }, body });
  const answer = await response.text();
  if (!response.ok || answer.includes('"refusals"'))
    throw new Error(`${url} refused samples: ${answer.slice(0, 500)}`);
}
