import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { get } from "node:https";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { readManifest } from "../checks/workspace.ts";
import { BrokerPods } from "../harness/kubernetes/broker-pods.ts";
import { chartFolder, helm, manifestsOf, objectOf, renderChart } from "../harness/kubernetes/chart.ts";
import { makeSecrets, type Secrets } from "../harness/kubernetes/secrets.ts";
import { startRecordingServer } from "../harness/recording-server.ts";
import { TempDirectory } from "../harness/temp-directory.ts";
import { findProgram, root } from "../setup.mjs";

/** Set for the nightly run. */
const isFull = process.env.MON_TEST === "full";

/** The timeout is long, because three brokers start on a machine that may be busy. */
const patience = { timeout: 120_000, interval: 200 };

describe.runIf(findProgram("helm") !== undefined)("the Helm chart", () => {
  test("passes helm lint, has the version of the broker, and refuses values that it does not know", async () => {
    expect(await helm("lint", "--strict", chartFolder)).toContain("0 chart(s) failed");
    const { version } = readManifest(path.join(root, "apps/broker"));
    expect(await helm("show", "chart", chartFolder)).toContain(`appVersion: ${version}\n`);
    await expect(renderChart("replica=5")).rejects.toThrow("additional properties 'replica' not allowed");
  });

  test("has the scrapers respond to probes by IPv4 and by IPv6", async () => {
    const manifests = await renderChart("prometheus.config.scrape_configs[0].job_name=node");
    expect(JSON.stringify(objectOf(manifests, "StatefulSet", "mon-scraper"))).toContain('"--listen=:7410"');
  });

  test("never sets the number of replicas where mon does", async () => {
    expect(objectOf(await renderChart(), "StatefulSet").spec!.replicas).toBe(3);
    expect(objectOf(await renderChart("autoscaling.enabled=true"), "StatefulSet").spec).not.toHaveProperty(
      "replicas",
    );
  });

  test("has Kubernetes start all brokers at once, and name them before they are ready", async () => {
    const manifests = await renderChart();
    expect(objectOf(manifests, "StatefulSet").spec).toMatchObject({ podManagementPolicy: "Parallel" });
    expect(objectOf(manifests, "Service", "mon-peers").spec).toMatchObject({
      publishNotReadyAddresses: true,
    });
  });

  test("has a Service for the console that includes brokers that are not ready", async () => {
    for (const manifests of [await renderChart(), await renderChart("consoleService=null")]) {
      expect(objectOf(manifests, "Service", "mon-console").spec).toMatchObject({
        publishNotReadyAddresses: true,
        ports: [{ port: 7480 }],
      });
      expect(objectOf(manifests, "Service", "mon").spec).not.toHaveProperty("publishNotReadyAddresses");
      expect(JSON.stringify(objectOf(manifests, "StatefulSet"))).toContain("--host=mon-console.default.svc");
    }
    expect(JSON.stringify(await renderChart("consoleService.enabled=false"))).not.toContain(
      '"name":"mon-console"',
    );
  });

  test.each([
    ["its defaults", []],
    [
      "the values of an older release",
      ["minReadySeconds=null", "preStopSeconds=null", "clusterDomain=null", "removedBrokers=null"],
    ],
  ])("paces rolling updates, and gives the init container resources, with %s", async (_, values) => {
    expect(objectOf(await renderChart(...values), "StatefulSet").spec).toMatchObject({
      minReadySeconds: 30,
      template: {
        spec: {
          terminationGracePeriodSeconds: 65,
          initContainers: [{ resources: { requests: { cpu: "500m" }, limits: { memory: "1Gi" } } }],
          containers: [{ lifecycle: { preStop: { exec: { command: ["sleep", "5"] } } } }],
        },
      },
    });
  });

  test("gives agents the default buffer with the values of an older release", async () => {
    expect(objectOf(await renderChart("agent.buffer=null"), "DaemonSet", "mon-agent")).toEqual(
      objectOf(await renderChart(), "DaemonSet", "mon-agent"),
    );
  });

  test("takes another cluster domain, and delays of 0", async () => {
    const manifests = await renderChart("clusterDomain=k8s.test", "minReadySeconds=0", "preStopSeconds=0");
    const { spec } = objectOf(manifests, "StatefulSet");
    expect(spec).toMatchObject({ minReadySeconds: 0 });
    expect(spec!.template!.spec.initContainers![0]!.args).toContain("--host=mon.default.svc.k8s.test");
    expect(spec!.template!.spec.containers[0]).not.toHaveProperty("lifecycle");
  });

  test("keeps the brokers' configuration in a Secret", async () => {
    const manifests = await renderChart("config.store.redis.password=hunter2");
    expect(JSON.stringify(manifests)).not.toContain("hunter2");
    expect(atob(objectOf(manifests, "Secret", "mon-config").data!["broker.yaml"]!)).toContain("hunter2");
  });

  test.each([
    [[], "east", "east"],
    [["failureDomain=null"], "", "node-1"],
    [["failureDomain=node"], "east", "node-1"],
    [["config.cluster.zone=own"], "east", ""],
  ])("with %j and the pod's zone %j, gives a broker the zone %j", async (values, podZone, zone) => {
    const { spec } = objectOf(await renderChart(...values), "StatefulSet");
    const { command, env = [] } = spec!.template!.spec.containers[0];
    const fields: Record<string, string> = {
      "spec.nodeName": "node-1",
      "metadata.labels['topology.kubernetes.io/zone']": podZone,
    };
    const variables = env.map(({ name, valueFrom }) => [name, fields[valueFrom?.fieldRef.fieldPath ?? ""]]);
    const script = (command[2] ?? "").replace(/exec .*/, 'printf %s "$MON_CLUSTER_ZONE"');
    expect(`${execFileSync("/bin/sh", ["-c", script], { env: Object.fromEntries(variables) })}`).toBe(zone);
  });

  test("can be turned on and off by a parent chart", async () => {
    await using parent = await TempDirectory.create();
    await cp(chartFolder, path.join(parent.path, "charts/mon"), { recursive: true });
    const dependencies = [{ name: "mon", version: "*", condition: "mon.enabled" }];
    const chart = { apiVersion: "v2", name: "parent", version: "1.0.0", dependencies };
    await writeFile(path.join(parent.path, "Chart.yaml"), JSON.stringify(chart));
    expect(await helm("template", parent.path, "--set", "mon.enabled=true")).toContain("kind: StatefulSet");
    expect(await helm("template", parent.path, "--set", "mon.enabled=false")).not.toContain("kind:");
  });

  test("mounts further volumes in the brokers", async () => {
    const manifests = await renderChart(
      "extraVolumes[0].name=rules",
      "extraVolumes[0].configMap.name=mon-rules",
      "extraVolumeMounts[0].name=rules",
      "extraVolumeMounts[0].mountPath=/etc/mon/rules",
    );
    expect(objectOf(manifests, "StatefulSet").spec).toMatchObject({
      template: {
        spec: {
          volumes: expect.arrayContaining([{ name: "rules", configMap: { name: "mon-rules" } }]),
          containers: [
            { volumeMounts: expect.arrayContaining([{ name: "rules", mountPath: "/etc/mon/rules" }]) },
          ],
        },
      },
    });
  });

  test("gives the scrapers only the rights that their jobs need", async () => {
    const rightsOf = async (...fields: string[]): Promise<string[]> =>
      (await renderChart(...fields.map((field) => `prometheus.config.scrape_configs[0].${field}`))).flatMap(
        ({ metadata, rules = [] }) =>
          rules.map(({ verbs, resources }) => `${metadata.namespace ?? "cluster"}: ${verbs} ${resources}`),
      );
    const source = "kubernetes_sd_configs[0]";
    const token = "bearer_token_file=/var/run/secrets/kubernetes.io/serviceaccount/token";
    expect(await rightsOf(`${source}.role=pod`, `${source}.kubeconfig_file=other`)).toEqual([]);
    expect(await rightsOf(`${source}.role=pod`, `${source}.namespaces.own_namespace=true`)).toEqual([
      "default: list,watch pods",
    ]);
    expect(await rightsOf(`${source}.role=node`, token)).toEqual([
      "cluster: list,watch nodes",
      "cluster: get nodes/metrics",
    ]);
  });

  test("runs scrapers only with a prometheus.yml, also with the values of an older release", async () => {
    const older = ["scraper=null", "alertmanager=null"];
    expect(JSON.stringify(await renderChart(...older, "prometheus=null"))).not.toContain("scraper");
    const config = "prometheus.config.global.scrape_interval=1m";
    expect(await renderChart(...older, config)).toEqual(await renderChart(config));
  });

  describe("has pods that, run as processes,", () => {
    let folder: string;
    let secrets: Secrets;

    beforeAll(async () => {
      folder = await mkdtemp(path.join(tmpdir(), "mon-chart-"));
      secrets = await makeSecrets(path.join(folder, "tls"));
    });
    afterAll(() => rm(folder, { recursive: true }));

    test("form a cluster that takes an agent's reports, and serves under its full DNS name", async () => {
      await using pods = new BrokerPods(path.join(folder, "install"), await renderChart(), secrets);
      await pods.scale(3);
      await pods.untilReady();
      const agent = pods.createAgent("node-1");
      await agent.start();
      await expect.poll(() => pods.ask(1, "hosts"), patience).toContain("node-1");
      expect(await agent.stop()).toBe(0);

      const secret = (name: string): Promise<string> => readFile(path.join(secrets.mon, name), "utf8");
      const authorization = `Bearer ${(await secret("admin.token")).trim()}`;
      const headers = { host: "mon.default.svc.cluster.local:7480", authorization };
      const url = `https://${pods.network.addressOf(1)}:7480/api/v1/query?query=1`;
      const [response] = await once(
        get(url, { ca: await secret("ca.pem"), headers, agent: false }),
        "response",
      );
      expect(response.resume().statusCode).toBe(200);
    });

    test.runIf(isFull)("leave no gap in scraping during a rolling update", async () => {
      using exporter = await startRecordingServer("queue_length 7\n");
      const targets = [`127.0.0.1:${exporter.port}`];
      const groups = Array.from({ length: 8 }, (_, i) => ({ targets, labels: { instance: `app-${i}` } }));
      const job = { job_name: "app", scrape_interval: "2s", static_configs: groups };
      const config = `prometheus.config=${JSON.stringify({ scrape_configs: [job] })}`;
      const manifests = manifestsOf(await helm("template", "mon", chartFolder, "--set-json", config));
      await using pods = new BrokerPods(path.join(folder, "update"), manifests, secrets);
      await pods.scale(3);
      await pods.untilReady();
      await using stack = new AsyncDisposableStack();
      const startScraper = async (ordinal: number) => {
        const scraper = pods.createScraper(ordinal);
        stack.defer(async () => void (await scraper.stop()));
        await scraper.start();
        await expect.poll(() => scraper.isReady(), patience).toBe(true);
        return scraper;
      };
      const scrapers = await Promise.all([0, 1].map(startScraper));
      const updateScrapers = async (): Promise<void> => {
        for (const ordinal of [1, 0]) {
          await scrapers[ordinal]!.stop();
          await startScraper(ordinal);
        }
      };
      await Promise.all([updateScrapers(), pods.upgrade(manifests)]);
      const span = "max_over_time(timestamp(up)[10m:1s]) - min_over_time(timestamp(up)[10m:1s])";
      const query = `count(count_over_time(up[10m]) == 1 + (${span}) / 2 and time() - timestamp(up) < 5)`;
      await expect.poll(() => pods.ask(0, "query", query, "--output=jsonl"), patience).toMatch(/"value":8\b/);
    });

    test.runIf(isFull)("come back after the loss of all, and on the volumes that they had", async () => {
      await using pods = new BrokerPods(path.join(folder, "walk"), await renderChart(), secrets);
      const query = (): Promise<string> => pods.ask(0, "query", "load", "--output", "csv");
      const untilStateIs = (nodeId: string, state: string): Promise<void> =>
        expect.poll(() => pods.ask(0, "cluster"), patience).toMatch(new RegExp(`${nodeId} .*${state} `));
      await pods.scale(3);
      await pods.untilReady();
      await pods.ask(2, "push", "--host", "web-1", "load=0.5");
      const stored = await query();
      expect(stored).toContain("web-1");

      await pods.restart();
      await pods.untilReady();
      expect(await query()).toBe(stored);

      await pods.scale(4);
      await untilStateIs("mon-3", "active");
      await pods.ask(0, "cluster", "leave", "mon-3");
      await untilStateIs("mon-3", "left");
      await pods.scale(3);
      expect(await query()).toBe(stored);
      await pods.scale(4);
      await untilStateIs("mon-3", "active");

      await pods.upgrade(await renderChart("replicas=4", "config.log.level=warn"));
      expect(await query()).toBe(stored);
    });
  });
});
