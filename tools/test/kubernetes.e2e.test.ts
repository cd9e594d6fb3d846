import { execFile } from "node:child_process";
import { cp, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { blocksOf } from "../harness/docs-walk/blocks.ts";
import { ApiServer } from "../harness/kubernetes/api-server.ts";
import { BrokerPods } from "../harness/kubernetes/broker-pods.ts";
import { chartFolder, renderChart } from "../harness/kubernetes/chart.ts";
import { makeSecrets } from "../harness/kubernetes/secrets.ts";
import { ensureProgram, root } from "../setup.mjs";

/** The timeout is long, because the awaited changes take several steps on several brokers. */
const patience = { timeout: 600_000, interval: 1000 };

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
    const page = await readFile(path.join(root, "docs/install.md"), "utf8");
    const [block] = blocksOf(page.slice(page.indexOf("## Kubernetes")));
    await run(block!.code);
    expect(await brokers()).toBe("3");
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
