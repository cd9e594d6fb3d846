import { execFile } from "node:child_process";
import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { blocksOf } from "../harness/docs-walk/blocks.ts";
import { ApiServer } from "../harness/kubernetes/api-server.ts";
import { BrokerPods } from "../harness/kubernetes/broker-pods.ts";
import { chartFolder, manifestsOf, renderChart } from "../harness/kubernetes/chart.ts";
import { makeSecrets } from "../harness/kubernetes/secrets.ts";
import { startRecordingServer } from "../harness/recording-server.ts";
import { ensureProgram, root } from "../setup.mjs";

/** The timeout is long, because the awaited changes take several steps on several brokers. */
const patience = { timeout: 600_000, interval: 1000 };

/** Returns a user's files. They scrape the API server, and an exporter on `port` for each pod in the namespace `shop`. */
function userFiles(apiServer: string, port: number): Record<string, string> {
  const account = "/var/run/secrets/kubernetes.io/serviceaccount";
  return {
    "prometheus.yml": `
global: { scrape_interval: 5s, evaluation_interval: 5s }
rule_files: [rules.yml]
scrape_configs:
  - job_name: pods
    kubernetes_sd_configs:
      - role: pod
        namespaces: &shop { names: [shop] }
        attach_metadata: { namespace: true, deployment: true, cronjob: true }
    relabel_configs:
      - &local { target_label: __address__, replacement: "127.0.0.1:${port}" }
      - { source_labels: [__meta_kubernetes_pod_name], target_label: instance }
  - job_name: others
    kubernetes_sd_configs: [${["service", "endpoints", "endpointslice", "ingress"].map((role) => `{ role: ${role}, namespaces: *shop }`)}]
    relabel_configs: [*local]
  - job_name: api
    scheme: https
    tls_config: { ca_file: ${account}/ca.crt }
    authorization: { credentials_file: ${account}/token }
    static_configs: [{ targets: ["${apiServer}:6443"], labels: { instance: api } }]
    metric_relabel_configs: [{ source_labels: [__name__], regex: kubernetes_build_info, action: keep }]`,
    "rules.yml": "groups: [{ name: shop, rules: [{ alert: QueueLong, expr: queue_length > 5 }] }]",
    "alertmanager.yml": `
route: { receiver: ops, group_by: [alertname], group_wait: 1s }
receivers: [{ name: ops, webhook_configs: [{ url: "http://127.0.0.1:${port}/" }] }]`,
  };
}

// This runs only in the full mode, because its programs are a 130 MB download.
describe.runIf(process.env.MON_TEST === "full")("an API server of Kubernetes", () => {
  let folder: string;
  let server: ApiServer;
  let env: NodeJS.ProcessEnv;

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), "mon-kubernetes-"));
    server = await ApiServer.start(await ensureProgram("kube-apiserver"), path.join(folder, "server"));
    const programs = [path.dirname(await ensureProgram("helm")), path.join(folder, "bin"), process.env.PATH];
    env = {
      ...process.env,
      HOME: folder,
      KUBECONFIG: server.kubeconfig,
      PATH: programs.join(path.delimiter),
    };
    const monctl = path.join(root, "apps/mon/dist/bin/monctl.cjs");
    await run(
      `mkdir bin && printf '#!/bin/sh\\nexec "${process.execPath}" "${monctl}" "$@"' > bin/monctl && chmod +x bin/monctl`,
    );
    await cp(chartFolder, path.join(folder, "deploy/helm/mon"), { recursive: true });
  });
  afterAll(async () => {
    await server[Symbol.asyncDispose]();
    await rm(folder, { recursive: true });
  });

  async function run(script: string): Promise<string> {
    return (await promisify(execFile)("bash", ["-ec", script], { cwd: folder, env })).stdout;
  }

  function brokers(): Promise<string> {
    return run("kubectl get statefulset mon --output=jsonpath={.spec.replicas}");
  }

  test("takes what the page on installation says", async () => {
    const page = await readFile(path.join(root, "docs/guides/kubernetes.md"), "utf8");
    const [block] = blocksOf(page.slice(page.indexOf("## Install the chart")));
    await run(block!.code);
    expect(await brokers()).toBe("3");
  });

  test("lets the scrapers discover and scrape with the rights that the chart gives, and no others", async () => {
    using exporter = await startRecordingServer("queue_length 7\n");
    for (const [name, text] of Object.entries(userFiles(server.address, exporter.port)))
      await writeFile(path.join(folder, name), text);
    await run("kubectl create namespace shop");
    const page = await readFile(path.join(root, "docs/guides/kubernetes.md"), "utf8");
    await run(blocksOf(page.slice(page.indexOf("## Scrape and notify")))[0]!.code);
    await expect.poll(() => run("kubectl get pods --output=name")).toContain("mon-scraper-1");
    for (const request of ["list pods", "list secrets --namespace shop", "get nodes --subresource proxy"])
      expect(
        await run(`kubectl auth can-i ${request} --as system:serviceaccount:default:mon-scraper || true`),
      ).toBe("no\n");

    await run(
      `mkdir scraper && kubectl create token mon-scraper > scraper/token && cp server/certificates/apiserver.crt scraper/ca.crt`,
    );
    const account = {
      folder: path.join(folder, "scraper"),
      env: { KUBERNETES_SERVICE_HOST: server.address, KUBERNETES_SERVICE_PORT: "6443" },
    };
    const secrets = { mon: path.join(folder, "mon-tls"), "mon-agent": path.join(folder, "mon-tls") };
    await using pods = new BrokerPods(
      path.join(folder, "scraping"),
      manifestsOf(await run("helm get manifest mon")),
      secrets,
    );
    await pods.scale(3);
    await pods.untilReady();
    const scrapers = [0, 1].map((ordinal) => pods.createScraper(ordinal, account));
    for (const scraper of scrapers) {
      await scraper.start();
      onTestFinished(async () => void (await scraper.stop()));
    }
    await run(`for pod in web-{1..6}; do
      kubectl --namespace shop run $pod --image=web
      kubectl --namespace shop patch pod $pod --subresource=status --type=merge --patch '{"status": {"podIP": "127.0.0.1"}}'
    done`);
    const untilAllAreUp = async (): Promise<void> => {
      const query = `count(up == 1 and timestamp(up) > ${Date.now() / 1000})`;
      await expect
        .poll(() => pods.ask(0, "query", query, "--output=jsonl"), { timeout: 120_000, interval: 3000 })
        .toMatch(/"value":7\b/);
    };
    await untilAllAreUp();
    await expect.poll(() => JSON.stringify(exporter.posts), patience).toContain("QueueLong");
    expect(await pods.ask(0, "status", "--json")).not.toContain("hosts_scraping");
    expect(await scrapers[0]!.stop()).toBe(0);
    await untilAllAreUp();
  });

  test("admits the pods of brokers and agents under a ResourceQuota, and charges nothing for the init container", async () => {
    const get = (what: string): Promise<string> => run(`kubectl --namespace limited get ${what}`);
    const usedMemory = (): Promise<string> =>
      get("quota compute --output='jsonpath={.status.used.limits\\.memory}'");
    await run(`kubectl create namespace limited
      kubectl --namespace limited create quota compute --hard=requests.cpu=2,requests.memory=2Gi,limits.memory=4Gi
      echo '{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node-1"}}' | kubectl create --filename -`);
    await expect.poll(usedMemory).toBe("0");
    await run("helm install mon deploy/helm/mon --namespace limited");
    await expect.poll(() => get("pods --output=name")).toMatch(/mon-0\n.*mon-1\n.*mon-2\n.*mon-agent-/);
    await expect.poll(usedMemory).toBe(`${3 * 1024 + 256}Mi`);
  });

  test("refuses to stop several brokers, or one of two, until the operator confirms that they have left", async () => {
    const upgrade = (options: string): Promise<string> =>
      run(`helm upgrade mon deploy/helm/mon --reuse-values ${options}`);
    await upgrade("--set replicas=5");
    await expect(upgrade("--set replicas=2")).rejects.toThrow("--set 'removedBrokers={mon-2,mon-3,mon-4}'");
    await expect(upgrade("--set replicas=3 --set 'removedBrokers={mon-4}'")).rejects.toThrow("from 5 to 3");
    expect(await brokers()).toBe("5");
    await upgrade("--set replicas=4");
    await upgrade("--set replicas=2 --set 'removedBrokers={mon-2,mon-3}'");
    await expect(upgrade("--set replicas=1")).rejects.toThrow("from 2 to 1 stops mon-1");
    expect(await brokers()).toBe("2");
    // An old confirmation must not apply to a broker that has joined again.
    await expect(upgrade("--set replicas=3")).rejects.toThrow("replicas=3 includes mon-2");
    await upgrade("--set replicas=3 --set-json 'removedBrokers=[]'");
    expect(await brokers()).toBe("3");
  });

  test("keeps the brokers when mon begins to set their number", async () => {
    const upgrade = "helm upgrade mon deploy/helm/mon --set autoscaling.enabled=true";
    await expect(run(upgrade)).rejects.toThrow("first add one by kubectl scale statefulset mon --replicas=4");
    expect(await brokers()).toBe("3");
    await run("kubectl scale statefulset mon --replicas=4");
    await run(upgrade);
    expect(await brokers()).toBe("4");
  });

  test("lets mon add and remove a broker, with the rights that the chart gives", async () => {
    await run("kubectl scale statefulset mon --replicas=3");
    const account = path.join(folder, "account");
    await run(`cp "$KUBECONFIG" ${account} && token=$(kubectl create token mon) &&
      KUBECONFIG=${account} kubectl config set-credentials admin --token="$token"`);
    const chart = await renderChart(
      "autoscaling.enabled=true",
      "env[0].name=KUBECONFIG",
      `env[0].value=${account}`,
    );
    const secrets = await makeSecrets(path.join(folder, "tls"));
    await using pods = new BrokerPods(path.join(folder, "pods"), chart, secrets);
    await pods.scale(3);
    await pods.untilReady();

    await pods.ask(0, "scale", "set", "4");
    await expect.poll(brokers, patience).toBe("4");
    await pods.scale(4);
    await expect.poll(() => pods.ask(0, "cluster"), patience).toMatch(/mon-3 .*active /);
    await pods.ask(0, "scale", "set", "3");
    await expect.poll(brokers, patience).toBe("3");
  });
});
