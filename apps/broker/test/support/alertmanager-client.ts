import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { startNeighbour } from "../../../../tools/harness/neighbour.ts";
import { programFolder } from "../../../../tools/harness/programs.ts";

/** A client for Alertmanager's API, at a broker or at an Alertmanager. */
export class AlertmanagerClient {
  readonly url: string;

  constructor(url: string) {
    this.url = url;
  }

  async send(method: string, path: string, body?: unknown): Promise<{ status: number; text: string }> {
    const response = await fetch(`${this.url}/api/v2/${path}`, {
      method,
      ...(body !== undefined && {
        headers: { "content-type": "application/json" },
        body: JSON.stringify(body),
      }),
    });
    return { status: response.status, text: await response.text() };
  }

  /** Posts one alert, and returns the status. */
  async post(alertname: string, fields: object = {}): Promise<number> {
    return (await this.send("POST", "alerts", [{ labels: { alertname }, ...fields }])).status;
  }

  /** Returns the names of the firing alerts, sorted. */
  async names(): Promise<string[]> {
    const alerts: { labels: { alertname: string } }[] = JSON.parse((await this.send("GET", "alerts")).text);
    return alerts.map(({ labels }) => labels.alertname).sort();
  }

  /** Runs amtool with arguments that are separated by spaces, and returns its output. */
  async amtool(line: string, input = ""): Promise<string> {
    const program = join(programFolder("alertmanager"), "bin/amtool");
    const running = promisify(execFile)(program, [`--alertmanager.url=${this.url}`, ...line.split(" ")]);
    // Most commands exit without reading their input.
    running.child.stdin!.on("error", () => {}).end(input);
    return (await running).stdout.trim();
  }
}

export interface AlertSenders extends AsyncDisposable {
  /** Makes the conditions of both alerts false. */
  resolve(): Promise<void>;
}

/** Starts a Prometheus that posts the alert `FromPrometheus` to some URLs, and a vmalert that posts `FromVmalert`. */
export async function startAlertSenders(
  folder: string,
  urls: Record<"prometheus" | "vmalert", readonly string[]>,
): Promise<AlertSenders> {
  await using stack = new AsyncDisposableStack();
  const write = (name: string, content: object) => writeFile(join(folder, name), JSON.stringify(content));
  const rulesOf = (alert: string, expr: string) => ({
    groups: [
      { name: "a", interval: "1s", rules: [{ alert, expr, annotations: { summary: "it is {{ $value }}" } }] },
    ],
  });
  await write("prometheus-rules.yml", rulesOf("FromPrometheus", "vector(1)"));
  await write("vmalert-rules.yml", rulesOf("FromVmalert", "count(ALERTS)"));
  await write("prometheus.yml", {
    rule_files: ["prometheus-rules.yml"],
    alerting: {
      alertmanagers: [{ static_configs: [{ targets: urls.prometheus.map((url) => new URL(url).host) }] }],
    },
  });
  // A sender's alerts expire after four times its resend delay, which must outlast a stall of the machine.
  const prometheus = stack.use(
    await startNeighbour(
      (port) => [
        join(programFolder("promtool"), "bin/prometheus"),
        "--config.file=prometheus.yml",
        "--storage.tsdb.path=prometheus",
        "--rules.alert.resend-delay=5s",
        `--web.listen-address=127.0.0.1:${port}`,
      ],
      { cwd: folder },
    ),
  );
  stack.use(
    await startNeighbour(
      (port) => [
        join(programFolder("vmagent"), "bin/vmalert"),
        "-rule=vmalert-rules.yml",
        "-rule.resendDelay=5s",
        `-datasource.url=http://127.0.0.1:${prometheus.port}`,
        `-httpListenAddr=127.0.0.1:${port}`,
        ...urls.vmalert.map((url) => `-notifier.url=${url}`),
      ],
      { cwd: folder },
    ),
  );
  const kept = stack.move();
  return {
    async resolve() {
      await write("prometheus-rules.yml", rulesOf("FromPrometheus", "vector(1) > 1"));
      process.kill(prometheus.pid, "SIGHUP");
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
