import type { ServerResponse } from "node:http";
import { systemClock } from "@mon/base/node";
import { describe, expect, it, onTestFinished } from "vitest";
import { readKubeconfig } from "../../src/targets/kubernetes/kubeconfig.ts";
import { addressesOf, discover, folderWith, sendJson, targetsOf } from "../support/discovery.ts";
import { sampleCluster, simplePod } from "../support/kubernetes-objects.ts";
import { httpServer } from "../support/servers.ts";

/** Shortens the pauses between attempts, but not the timeouts of requests. */
const clock = {
  now: systemClock.now,
  setTimeout: (callback: () => void, ms: number) => systemClock.setTimeout(callback, ms < 60_000 ? 10 : ms),
};

/** Serves the sample cluster in pages of one object. */
async function mockApi() {
  const watches = new Map<string, { version: string | null; response: ServerResponse }>();
  const state = { objects: { ...sampleCluster }, forbidden: /^$/ };
  const server = await httpServer((request, response) => {
    if (state.forbidden.test(request.url!)) return sendJson(response, { message: "it is forbidden" }, 403);
    const { pathname, searchParams: query } = new URL(request.url!, "http://localhost");
    const [, namespace, resource = ""] = /(?:namespaces\/(\w+)\/)?(\w+)$/.exec(pathname)!;
    if (query.has("watch")) {
      watches.set(resource, { version: query.get("resourceVersion"), response });
      return response.flushHeaders();
    }
    const items = state.objects[resource]!.filter(
      ({ metadata }) => !namespace || metadata.namespace === namespace,
    );
    const next = Number(query.get("continue")) + 1;
    sendJson(response, {
      metadata: { resourceVersion: "1", continue: next < items.length ? String(next) : "" },
      items: items.slice(next - 1, next),
    });
  });
  onTestFinished(async () => server[Symbol.asyncDispose]());
  return {
    state,
    server,
    discover: (entry: object) =>
      discover("kubernetes", { api_server: `127.0.0.1:${server.port}`, ...entry }, { clock }),
    async nextWatch(resource: string) {
      await expect.poll(() => watches.has(resource)).toBe(true);
      const watch = watches.get(resource)!;
      watches.delete(resource);
      return {
        ...watch,
        send: (type: string, object: object) => watch.response.write(`${JSON.stringify({ type, object })}\n`),
      };
    },
  };
}

describe("Kubernetes discovery", () => {
  it.each([
    [
      "node",
      "127.0.0.1:10250",
      {
        node_provider_id: "test://a",
        node_condition_diskpressure: "false",
        node_address_Hostname: "localhost",
      },
    ],
    [
      "pod",
      "127.0.1.1:8080",
      {
        pod_container_id: "containerd://1",
        pod_container_image: "app:1",
        pod_container_init: "false",
        pod_deployment_name: "web",
        node_labelpresent_empty: "true",
        namespace_annotation_prometheus_io_scrape: "true",
      },
    ],
    ["pod", "127.0.1.1", { pod_container_name: "setup", pod_container_init: "true" }],
    ["pod", "127.0.1.2", { pod_job_name: "report-1", pod_cronjob_name: "report", pod_ready: "unknown" }],
    [
      "service",
      "web.shop.svc:8080",
      { service_port_number: "8080", service_loadbalancer_ip: "127.0.3.1,127.0.3.2" },
    ],
    [
      "ingress",
      "shop.localhost",
      { ingress_scheme: "https", ingress_path: "/api", namespace_labelpresent_empty: "true" },
    ],
    [
      "endpoints",
      "[::1]:8080",
      { endpoint_ready: "false", node_name: "b", endpoints_annotation_prometheus_io_scrape: "true" },
    ],
    ["endpointslice", "127.0.1.1:9090", { pod_container_port_protocol: "UDP", service_name: "web" }],
    [
      "endpointslice",
      "127.0.1.1:8080",
      {
        endpointslice_name: "web-4",
        endpointslice_address_type: "IPv4",
        endpointslice_address_target_kind: "Pod",
        endpointslice_address_target_name: "web",
        endpointslice_endpoint_conditions_ready: "true",
        endpointslice_endpoint_conditions_serving: "true",
        endpointslice_endpoint_hostname: "web-0",
        endpointslice_endpoint_node_name: "a",
        endpointslice_endpoint_zone: "z",
        endpointslice_endpoint_topology_rack_id: "7",
        endpointslice_endpoint_topology_present_rack_id: "true",
        endpointslice_port: "8080",
        endpointslice_port_name: "http",
        endpointslice_port_protocol: "TCP",
        endpointslice_port_app_protocol: "http",
        pod_container_port_name: "web",
        node_name: "a",
        namespace: "shop",
      },
    ],
  ])("labels the %s target %s", async (role, address, labels) => {
    const attached = { node: true, namespace: true, deployment: true, job: true, cronjob: true };
    const discovery = await (await mockApi()).discover({ role, attach_metadata: attached });
    expect(targetsOf(discovery).find((target) => target.__address__ === address)).toMatchObject(
      Object.fromEntries(Object.entries(labels).map(([name, value]) => [`__meta_kubernetes_${name}`, value])),
    );
  });

  it("omits the second family of a dual-stack service", async () => {
    const api = await mockApi();
    api.state.objects.endpointslices = sampleCluster.endpointslices!.map((slice) => ({
      ...slice,
      addressType: "IPv6",
    }));
    expect((await api.discover({ role: "endpointslice" })).status).toMatchObject({
      state: "up",
      targetCount: 0,
    });
  });

  it("resumes a broken watch at its last version, and lists again when that has expired", async () => {
    const api = await mockApi();
    const discovery = await api.discover({ role: "pod", namespaces: { names: ["batch"] } });
    const first = await api.nextWatch("pods");
    first.send("ADDED", simplePod("batch/new", "127.0.1.3", { resourceVersion: "2" }));
    first.send("BOOKMARK", { metadata: { resourceVersion: "7" } });
    first.response.write('{"type":', () => first.response.destroy());
    const second = await api.nextWatch("pods");
    expect(second.version).toBe("7");
    await expect.poll(() => addressesOf(discovery)).toEqual(["127.0.1.2", "127.0.1.3"]);
    second.send("ERROR", { code: 410 });
    await expect.poll(() => addressesOf(discovery)).toEqual(["127.0.1.2"]);
    await discovery.stop();
    await api.server.allClosed();
  });

  it("rebuilds a group when a related object disappears or appears", async () => {
    const api = await mockApi();
    const discovery = await api.discover({ role: "endpoints" });
    const watch = await api.nextWatch("services");
    for (const [type, name] of [
      ["DELETED", undefined],
      ["ADDED", "web"],
    ]) {
      watch.send(type!, sampleCluster.services![0]!);
      await expect.poll(() => targetsOf(discovery)[0]!.__meta_kubernetes_service_name).toBe(name);
    }
  });

  it("keeps all targets while a list fails after its first page", async () => {
    const api = await mockApi();
    const discovery = await api.discover({ role: "pod" });
    const { groups } = discovery;
    api.state.forbidden = /continue/;
    (await api.nextWatch("pods")).response.write("not JSON\n");
    await expect.poll(() => discovery.status.error).toMatch(/api\/v1\/pods: HTTP 403: it is forbidden$/);
    expect(discovery.groups).toBe(groups);
    api.state.forbidden = /^$/;
    await expect.poll(() => discovery.status.state).toBe("up");
  });

  it("finds the targets of other namespaces when one is forbidden", async () => {
    const api = await mockApi();
    api.state.forbidden = /shop/;
    const discovery = await api.discover({ role: "pod", namespaces: { names: ["shop", "batch"] } });
    await expect.poll(() => addressesOf(discovery)).toEqual(["127.0.1.2"]);
    expect(discovery.status.error).toContain("namespaces/shop/pods");
  });

  it("says what to set outside a pod", async () => {
    expect((await discover("kubernetes", { role: "pod" }, { env: {} })).status.error).toContain(
      "set api_server or kubeconfig_file",
    );
  });
});

describe("a kubeconfig", () => {
  async function read(user: object, context = "c") {
    const folder = await folderWith({
      config: {
        "current-context": context,
        contexts: [{ name: "c", context: { cluster: "k", user: "u" } }],
        clusters: [
          { name: "k", cluster: { server: "https://127.0.0.1:1", "certificate-authority-data": btoa("CA") } },
        ],
        users: [{ name: "other" }, { name: "u", user }],
      },
    });
    return { folder, ...(await readKubeconfig(`${folder}/config`, {}, new AbortController().signal)) };
  }
  const plugin = (script: string) => ({
    exec: { command: process.execPath, args: ["-p", script], env: [{ name: "TOKEN", value: "issued" }] },
  });

  it("has certificates inline, or in files beside it", async () => {
    const { folder, http } = await read({ "client-certificate": "me.crt", "client-key-data": btoa("KEY") });
    expect(http?.tls).toEqual({
      ca: { text: "CA" },
      cert: { file: `${folder}/me.crt` },
      key: { text: "KEY" },
      skipsVerification: false,
    });
  });

  it("gets a token from a credential plugin", async () => {
    const { http } = await read(plugin("JSON.stringify({ status: { token: process.env.TOKEN } })"));
    expect(http?.authorization).toEqual({ type: "Bearer", credentials: { text: "issued" } });
  });

  it("is refused with a reason that has no secret", async () => {
    await expect(read({}, "gone")).rejects.toThrow('no context named "gone"');
    await expect(read(plugin("process.env.TOKEN"))).rejects.toThrow(/did not print an ExecCredential$/);
    await expect(read(plugin("process.exit(3)"))).rejects.toThrow(/failed with 3; run it to see why$/);
  });
});
