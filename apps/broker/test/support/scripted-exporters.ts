import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { gzipSync } from "node:zlib";

/** One response of an exporter: a body in the text format, or a function that writes the response. */
type Step = string | Buffer | ((response: ServerResponse, request: IncomingMessage) => void);

/** An exporter, and the fields of the job that scrapes it. */
export interface Script {
  /** The responses to a scraper's first, second and later requests. The last one is repeated. */
  readonly steps: readonly Step[];
  /** Fields of the job, in YAML's flow style. */
  readonly job?: string;
  /** Labels of the target, in the same style. */
  readonly labels?: string;
}

const startMs = Date.now();

function openMetrics(body: string): Step {
  return (response) =>
    response.setHeader("content-type", "application/openmetrics-text; version=1.0.0").end(body);
}

function compressed(body: string, bytesCut = 0): Step {
  const bytes = gzipSync(body);
  return (response) =>
    response.setHeader("content-encoding", "gzip").end(bytes.subarray(0, bytes.length - bytesCut));
}

function manySeries(count: number): string {
  return Array.from({ length: count }, (_, i) => `many{i="${i}"} ${i / 7}\n`).join("");
}

/** Prints what the request looked like. */
const echo: Step = (response, { url, headers }) => {
  const seen = [url, headers.authorization, headers["x-prometheus-scrape-timeout-seconds"]].join(" ");
  response.end(`request{seen="${seen}"} 1\n`);
};

/** The exporters of the short comparison, by the name of their job. None has more than three steps. */
export const quickScripts: Readonly<Record<string, Script>> = {
  wellBehaved: {
    steps: [1, 2, 3].map(
      (
        n,
      ) => `# HELP jobs_total Jobs done.\n# TYPE jobs_total counter\njobs_total{path="C:\\\\a\\"\\nä",none=""} ${n}
# TYPE wait histogram\nwait_bucket{le="1"} ${n}\nwait_bucket{le="+Inf"} 4\nwait_sum 1.5e-3\nwait_count 4\n`,
    ),
  },
  changingLabels: {
    steps: ['leader{node="a"} 1\nb{x="1",y="2"} 1\n', 'leader{node="b"} 1\nb{y="2",x="1"} 2\n', ""],
  },
  nonFinite: { steps: ["a 1\nb 1\nc 1\n", "a NaN\nb +Inf\nc -Inf\n", "a 0\nb +Inf\n"] },
  compressed: {
    steps: [compressed(manySeries(600)), compressed(manySeries(600), 9), compressed("many 1\n")],
  },
  malformed: { steps: ["a 1\nb 1\n", "a 2\nnot-a-name 1\nb 2\n", "a 3\n"] },
  cutOff: { steps: ["a 1\nb 1\n", (response) => response.write("a 2\n", () => response.destroy()), "b 3\n"] },
  slow: { steps: ["a 1\n", (response) => response.write("a 2\n"), "a 3\n"] },
  redirected: {
    steps: [(response) => response.writeHead(307, { location: "/echo?from=redirect" }).end()],
    job: "basic_auth: { username: me, password: 007 }",
  },
  conflicting: {
    steps: ['a{job="x",exported_job="y",instance="z",rack="1"} 1\n'],
    labels: "version: 1.10, rack: 007, team: ",
  },
  relabeled: {
    steps: ['go_a 1\nhttp_total{code="404",id="7"} 1\n', 'http_total{code="500",id="8"} 1\n'],
    job: `metric_relabel_configs: [
      { source_labels: [__name__], regex: '(?i)GO_.*', action: drop },
      { source_labels: [code], regex: '(.)..', target_label: class, replacement: '\${1}xx$1xx' },
      { source_labels: [id], target_label: shard, modulus: 1000, action: hashmod },
      { regex: 'c(ode)', replacement: 'n$1', action: labelmap },
      { regex: id, action: labeldrop }]`,
  },
  limited: { steps: [manySeries(2), manySeries(3), manySeries(2)], job: "sample_limit: 2" },
};

/** The further exporters of the full comparison. */
export const fullScripts: Readonly<Record<string, Script>> = {
  status: {
    steps: [
      "a 1\n",
      (response) => response.writeHead(503).end("a 2\n"),
      (response) => response.writeHead(204).end(),
      "a 4\n",
    ],
  },
  silent: { steps: ["a 1\n", () => {}, "a 3\n"] },
  delayed: {
    steps: [(response) => response.write("a 1\nb ", () => setTimeout(() => response.end("2\n"), 300))],
  },
  large: { steps: [manySeries(12_000), manySeries(100), manySeries(12_000)] },
  openMetrics: {
    steps: [
      openMetrics(
        '# TYPE a counter\na_total 1 # {id="x"} 1\na_created 5\n# TYPE b info\nb_info{v="1"} 1\n# EOF\n',
      ),
      openMetrics("a_total 2\n"),
      openMetrics("a_total 3\n# EOF\n"),
      openMetrics("a_total 4\n# EOF\nb 1\n"),
    ],
  },
  negotiating: {
    steps: [(response, { headers }) => response.end(`a{first="${headers.accept?.split(";")[0]}"} 1\n`)],
  },
  numbers: {
    steps: [
      "a .5\nb 5.\nc -0\nd 1E3\ne +1\nf infinity\ng nan",
      "a 0x10\n",
      "a 1e999\n",
      "a 1_0\n",
      "a 1 1.5\n",
    ],
  },
  invalid: {
    steps: ["a 1\n", "a 2\n# TYPE b gage\n", Buffer.from('a 3\nb{c="ä"} 1\n', "latin1"), "a 4\n", "<html>\n"],
  },
  duplicateLabel: { steps: ["a 1\n", 'a 2\nb{c="1",c="2"} 1\n', "a 3\n"] },
  duplicates: { steps: ['a 1\na 2\nb{c=""} 3\nb 4\n'] },
  timestamps: {
    steps: [`a 1 ${startMs - 2_000}\n`, `a 2 ${startMs - 1_000}\n`, `a 3 ${startMs - 1_500}\n`, ""],
  },
  ignoredTimestamps: { steps: [`a 1 ${startMs - 2_000}\n`, ""], job: "honor_timestamps: no" },
  honoring: {
    steps: ['a{instance="pushed",env="x"} 1\nb{instance=""} 1\n', ""],
    job: "honor_labels: yes",
    labels: "env: y",
  },
  parameters: {
    steps: [echo],
    job: `params: { z: [1.10, b], 'match[]': ['{a="b c"}'] }, scrape_timeout: 1500ms, authorization: { type: Token, credentials: t },
      relabel_configs: [
        { source_labels: [__scheme__, __scrape_timeout__, __param_z], target_label: __param_target },
        { source_labels: [__param_target], target_label: instance }]`,
  },
  circular: { steps: [(response, { url }) => response.writeHead(302, { location: url }).end()] },
  notFollowing: {
    steps: [(response) => response.writeHead(302, { location: "/echo" }).end()],
    job: "follow_redirects: false",
  },
  labelLimits: {
    steps: ['a{b="1"} 1\n', 'a{b="1",c="2"} 1\n', `a{b="${"x".repeat(31)}"} 1\n`],
    job: "label_limit: 4, label_value_length_limit: 30",
  },
  bodyLimit: { steps: ["a 1\n", compressed(manySeries(100))], job: "body_size_limit: 1KB" },
};

/** Serves scripts at `/<job>`. Each scraper, known by its `User-Agent`, gets every step in turn. */
export async function serveScripts(
  scripts: Readonly<Record<string, Script>>,
): Promise<{ readonly address: string } & Disposable> {
  const requests = new Map<string, number>();
  const server = createServer((request, response) => {
    const job = request.url!.slice(1).split("?")[0]!;
    const key = `${job} ${request.headers["user-agent"]}`;
    const count = requests.get(key) ?? 0;
    requests.set(key, count + 1);
    const steps = scripts[job]?.steps ?? [echo];
    const step = steps[count] ?? steps.at(-1)!;
    response.setHeader("content-type", "text/plain; version=0.0.4");
    if (typeof step === "function") step(response, request);
    else response.end(step);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
