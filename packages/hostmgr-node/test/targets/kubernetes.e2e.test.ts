import { readFile } from "node:fs/promises";
import { HttpClient, readBody } from "@mon/http-client/internal";
import { beforeAll, describe, expect, it } from "vitest";
import { ApiServer } from "../../../../tools/harness/kubernetes/api-server.ts";
import { programFolder } from "../../../../tools/harness/programs.ts";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { addressesOf, discover, folderWith, replaceFile, targetsOf } from "../support/discovery.ts";
import { type KubernetesObject, sampleCluster, simplePod } from "../support/kubernetes-objects.ts";
import { expectSameTargets } from "../support/prometheus.ts";

/** The resources whose keys in etcd have another name. */
const etcdNames: Record<string, string> = {
  nodes: "minions",
  services: "services/specs",
  endpoints: "services/endpoints",
  ingresses: "ingress",
};

describe.runIf(process.env.MON_TEST === "full")("a real Kubernetes API server", () => {
  let folder: TempDirectory;
  let server: ApiServer;
  let url: URL;
  let token: string;

  /** Stores an object in the server's etcd, because the API does not accept endpoints with loopback addresses. */
  async function store(resource: string, object: KubernetesObject): Promise<void> {
    const { namespace, name } = object.metadata;
    const key = ["/registry", etcdNames[resource] ?? resource, namespace ?? [], name].flat().join("/");
    const value = JSON.stringify({ ...object, metadata: { ...object.metadata, uid: name } });
    const response = await fetch(`http://${url.hostname}:2379/v3/kv/put`, {
      method: "POST",
      body: JSON.stringify({ key: btoa(key), value: btoa(value) }),
    });
    expect(response.status, await response.text()).toBe(200);
  }

  async function call(method: string, path: string, patch?: object): Promise<void> {
    const response = await new HttpClient({ tls: { skipsVerification: true } }).request(
      new URL(`/api/v1/namespaces/${path}`, url),
      {
        method,
        headers: { authorization: `Bearer ${token}`, "content-type": "application/merge-patch+json" },
        body: JSON.stringify(patch),
        signal: AbortSignal.timeout(60_000),
      },
    );
    expect(response.statusCode, String(await readBody(response, 1_048_576))).toBe(200);
  }

  beforeAll(async () => {
    folder = await TempDirectory.create();
    server = await ApiServer.start(`${programFolder("kube-apiserver")}/bin/kube-apiserver`, folder.path);
    const { clusters, users } = JSON.parse(await readFile(server.kubeconfig, "utf8"));
    [url, token] = [new URL(clusters[0].cluster.server), users[0].user.token];
    return async () => {
      await server[Symbol.asyncDispose]();
      await folder[Symbol.asyncDispose]();
    };
  });

  beforeAll(async () => {
    for (const [resource, objects] of Object.entries(sampleCluster))
      for (const object of objects) await store(resource, object);
  });

  it("gives the same targets and labels as in Prometheus", async () => {
    const entries = [
      ...["node", "pod", "service", "endpoints", "ingress"].map((role) => ({ role })),
      { role: "pod", namespaces: { names: ["batch", "missing"] } },
      {
        role: "pod",
        selectors: [
          { role: "pod", label: "app.kubernetes.io/name in (web, report)", field: "spec.nodeName=a" },
        ],
      },
      {
        role: "endpoints",
        selectors: [
          { role: "service", label: "a=b" },
          { role: "pod", label: "a=b" },
        ],
      },
    ];
    await expectSameTargets(
      "kubernetes",
      entries.map((entry) => ({ ...entry, kubeconfig_file: server.kubeconfig })),
      {
        program: "prometheus-discovery",
        // The unit tests cover these labels, and the role endpointslice, whose API version in Prometheus 2.34 no longer exists.
        newerLabels:
          /node_condition|container_(id|image|init)|service_(port_number|loadbalancer_ip)|endpoints_annotation/,
      },
    );
  });

  it("is reached with a pod's service account, whose token can be rotated", async () => {
    const serviceAccountFolder = await folderWith({
      token: "expired",
      namespace: "batch",
      "ca.crt": await readFile(`${folder.path}/certificates/apiserver.crt`, "utf8"),
    });
    const env = { KUBERNETES_SERVICE_HOST: url.hostname, KUBERNETES_SERVICE_PORT: url.port };
    const discovery = await discover(
      "kubernetes",
      { role: "pod", namespaces: { own_namespace: true } },
      { env, serviceAccountFolder },
    );
    expect(discovery.status.error).toMatch(/HTTP 401: Unauthorized/);
    await replaceFile(`${serviceAccountFolder}/token`, token);
    await expect.poll(() => discovery.status.state).toBe("up");
    expect(addressesOf(discovery)).toEqual(["127.0.1.2"]);
  });

  it("reports changes of the objects that a slice's targets are joined with", async () => {
    const attached = { node: true, namespace: true, deployment: true, cronjob: true };
    const discovery = await discover("kubernetes", {
      role: "endpointslice",
      kubeconfig_file: server.kubeconfig,
      attach_metadata: attached,
    });
    expect(addressesOf(discovery)).toEqual([
      "127.0.1.1:8080",
      "127.0.1.1:9090",
      "127.0.1.8:8080",
      "127.0.1.9:8080",
    ]);
    await call("PATCH", "shop", { metadata: { labels: { team: "sales" } } });
    await expect
      .poll(() => targetsOf(discovery)[0])
      .toMatchObject({
        __meta_kubernetes_namespace_label_team: "sales",
        __meta_kubernetes_node_name: "a",
        __meta_kubernetes_pod_deployment_name: "web",
      });
    await call("DELETE", "shop/pods/web?gracePeriodSeconds=0");
    await expect.poll(() => addressesOf(discovery)).not.toContain("127.0.1.1:9090");
  });

  it("is listed in pages", async () => {
    for (let i = 0; i < 510; i++) await store("pods", simplePod(`large/p${i}`, "127.0.0.1"));
    const discovery = await discover("kubernetes", {
      role: "pod",
      kubeconfig_file: server.kubeconfig,
      namespaces: { names: ["large"] },
    });
    expect(discovery.status).toMatchObject({ error: "", targetCount: 510 });
  });
});
