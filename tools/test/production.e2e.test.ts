import { readFile, rm, writeFile } from "node:fs/promises";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Namespaces } from "../chaos/faults/namespaces.ts";
import { followGuide } from "../harness/machines/guide.ts";
import { Machine } from "../harness/machines/machine.ts";
import { TempDirectory } from "../harness/temp-directory.ts";

const names = ["mon-1", "mon-2", "mon-3"];
const instances = Array.from({ length: 18 }, (_, i) => `app-${i}`);
const patience = { timeout: 240_000, interval: 4000 };

/** The files that the reader of the page brings, and the service that acts as the targets and the receiver. */
const files = {
  "root/prometheus.yml": `
global: { scrape_interval: 5s, evaluation_interval: 5s }
rule_files: [rules.yml]
scrape_configs:
  - job_name: app
    static_configs: ${JSON.stringify(instances.map((instance) => ({ targets: ["127.0.0.1:9100"], labels: { instance } })))}
  - job_name: node
    static_configs: [{ targets: ["localhost:9100"] }]
    metric_relabel_configs: [{ source_labels: [__name__], regex: queue_length, action: drop }]`,
  "root/rules.yml": "groups: [{ name: app, rules: [{ alert: QueueLong, expr: queue_length > 5 }] }]",
  "root/alertmanager.yml": `
route: { receiver: ops, group_by: [alertname], group_wait: 1s, group_interval: 5s }
receivers: [{ name: ops, webhook_configs: [{ url: "http://127.0.0.1:9100/" }] }]`,
  "etc/systemd/system/exporter.service":
    "[Service]\nExecStart=/opt/bin/node /opt/harness/bin/exporter\n[Install]\nWantedBy=multi-user.target\n",
};

interface NotifiedAlert {
  readonly status: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly generatorURL: string;
}

const canRun = process.env.MON_TEST === "full" && Machine.isPossible && (await Namespaces.isPossible());

describe.runIf(canRun)("the page on production", () => {
  const network = new Namespaces(names);
  let temp: TempDirectory;
  let machines: Machine[] = [];

  beforeAll(async () => {
    temp = await TempDirectory.create();
    await network.open();
    const hosts = names.map(
      (name) => `${network.clientAddress(name).host} ${name}.example.org ${name} mon.example.org\n`,
    );
    await writeFile(path.join(temp.path, "hosts"), ["127.0.0.1 localhost\n", ...hosts]);
    machines = names.map((name) => new Machine(name, temp.path, network.pathOf(name)));
    for (const machine of machines) {
      await machine.boot();
      for (const [file, text] of Object.entries(files))
        await writeFile(path.join(temp.path, machine.name, file), text);
      await machine.run("systemctl enable --now exporter");
    }
  });
  afterAll(async () => {
    for (const machine of machines) await machine.kill();
    await network.close();
    await temp[Symbol.asyncDispose]();
  });

  function monctl(machine: Machine, command: string): Promise<string> {
    return machine.run(
      `monctl --ca /etc/mon/ca.pem --token-file /machines/mon-1/etc/mon/admin.token ${command}`,
    );
  }

  /** Evaluates a query that has one result. */
  async function valueAt(machine: Machine, query: string): Promise<number> {
    const [first] = (await monctl(machine, `query '${query}' --output jsonl`)).split("\n");
    return JSON.parse(first!).value;
  }

  async function untilAllAreScraped(machine: Machine): Promise<void> {
    const query = `count(timestamp(queue_length) > ${Date.now() / 1000})`;
    await expect.poll(() => valueAt(machine, query), patience).toBe(instances.length);
  }

  /** Returns the findings other than the alert that is meant to fire. */
  async function findingsOf(machine: Machine): Promise<string[]> {
    const { findings } = JSON.parse(await monctl(machine, "status --json"));
    return (findings as { kind: string; summary: string }[])
      .map(({ kind, summary }) => `${kind}: ${summary}`)
      .filter((text) => !text.includes("QueueLong"));
  }

  async function notified(): Promise<NotifiedAlert[]> {
    const lines = (await readFile(path.join(temp.path, "notifications"), "utf8")).split("\n");
    return lines.flatMap((line) => (line === "" ? [] : JSON.parse(line).alerts));
  }

  test("has commands that run as they are written", async () => {
    await followGuide("production.md", machines);
  });

  test("leaves a clean status, a backup of each broker, and notifications", async () => {
    await untilAllAreScraped(machines[0]!);
    for (const machine of machines) {
      await expect
        .poll(() => machine.run("find /backups/mon -user mon-broker -type f"), patience)
        .toContain(machine.name);
      // Writes that were retried while a broker stalled stay in the status for five minutes.
      await expect.poll(() => findingsOf(machine), { ...patience, timeout: 420_000 }).toEqual([]);
    }
    const queues = (await notified()).filter(({ labels }) => labels.alertname === "QueueLong");
    expect(queues).not.toEqual([]);
  });

  test("has one host for each machine, with its own series for localhost", async () => {
    const query = 'count(up{job="node", instance=~"mon-..example.org:9100"})';
    await expect.poll(() => valueAt(machines[0]!, query), patience).toBe(3);
    const hosts = (await monctl(machines[0]!, "hosts --quiet")).split("\n");
    expect(hosts.filter((id) => id.startsWith("mon-")).sort()).toEqual(
      names.map((name) => `${name}.example.org`),
    );
  });

  test("lets each service read only its own secrets", async () => {
    const secretsOf = (user: string): Promise<string> =>
      machines[0]!.run(
        `cd /etc/mon; runuser -u ${user} -- find * -maxdepth 0 -readable ! -perm -o=r | xargs`,
      );
    expect(await secretsOf("mon-agent")).toBe("agent.token prometheus.yml\n");
    expect(await secretsOf("mon-broker")).toBe(
      "admin.token alertmanager.yml broker.key ca.key prometheus.yml\n",
    );
  });

  test.each(names)("gives a cluster that scrapes and notifies while %s is dead", async (name) => {
    const dead = machines.find((machine) => machine.name === name)!;
    const others = machines.filter((machine) => machine !== dead);
    const before = (await notified()).length;
    // A machine without power does not close its connections.
    for (const other of others) await network.cut(name, other.name);
    await dead.kill();
    await untilAllAreScraped(others[0]!);
    await expect
      .poll(async () => (await notified()).slice(before), patience)
      .toContainEqual(
        expect.objectContaining({
          status: "firing",
          labels: expect.objectContaining({ alertname: "MonBrokerDown", broker: `${name}.example.org` }),
          generatorURL: expect.stringContaining("https://mon.example.org:7480/"),
        }),
      );

    await network.heal();
    await dead.boot();
    await untilAllAreScraped(dead);
    // Writes that were retried during the failure stay in the status for five minutes.
    await expect
      .poll(async () => (await findingsOf(dead)).join("\n"), patience)
      .not.toMatch(/^(broker_down|copies_missing|no_leader|hosts_)/m);
  });

  test("has neither resolved a true alert, blamed a target, nor counted a scrape twice", async () => {
    const aboutTargets = (await notified()).filter(({ labels }) => instances.includes(labels.instance ?? ""));
    expect(new Set(aboutTargets.map(({ status, labels }) => `${labels.alertname} ${status}`))).toEqual(
      new Set(["QueueLong firing"]),
    );
    expect(await valueAt(machines[0]!, "max(max_over_time(count_over_time(queue_length[30s])[1h:5s]))")).toBe(
      6,
    );
  });

  test("uninstalls a service, which resumes with its data when it is installed again", async () => {
    const last = machines[2]!;
    expect(await last.run("mon service uninstall broker")).toContain("kept /var/lib/mon");
    expect(await last.run("systemctl is-active mon-broker || true")).toBe("inactive\n");
    await last.run("mon service install broker --now");
    await untilAllAreScraped(last);
  });

  test("has saved what an empty machine needs, which may also get its keys before its service", async () => {
    for (const machine of machines) await machine.kill();
    const first = machines[0]!;
    for (const folder of ["etc", "var"])
      await rm(path.join(temp.path, first.name, folder), { recursive: true });
    await first.boot();
    await first.run(`monctl tls restore /backups/setup/files.backup --out /etc/mon --passphrase-file mon.passphrase
      mon service install broker --backup-dir /backups/mon
      mon-broker --config /etc/mon/broker.yaml --recover-cluster /backups/setup --yes
      chown -R mon-broker: /var/lib/mon /etc/mon/peers
      systemctl enable --now mon-broker`);
    await expect.poll(() => monctl(first, "token list"), patience).toContain("scrapers");
  });
});
