/** An object of the Kubernetes API. */
export interface KubernetesObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly [field: string]: unknown;
  };
}

function object(
  apiVersion: string,
  kind: string,
  key: string,
  fields: object = {},
  metadata: object = {},
): KubernetesObject {
  const [name = "", namespace] = key.split("/").reverse();
  const labels = { "app.kubernetes.io/name": name, empty: "" };
  const annotations = { "prometheus.io/scrape": "true" };
  return {
    apiVersion,
    kind,
    metadata: { name, ...(namespace && { namespace }), labels, annotations, ...metadata },
    ...fields,
  };
}

function ownedBy(kind: string, name: string): object {
  return { ownerReferences: [{ apiVersion: "apps/v1", kind, name, uid: name, controller: true }] };
}

/** Returns a pod in `namespace/name` with one container that declares no port. */
export function simplePod(key: string, podIP: string, metadata: object = {}): KubernetesObject {
  const spec = { nodeName: "b", containers: [{ name: "main", image: "main" }] };
  return object("v1", "Pod", key, { spec, status: { podIP } }, metadata);
}

const http = { name: "http", port: 8_080, protocol: "TCP" };
const webAddress = {
  hostname: "web-0",
  nodeName: "a",
  targetRef: { kind: "Pod", namespace: "shop", name: "web" },
};
const backend = { service: { name: "web", port: { number: 80 } } };

/** The objects of a small cluster, by the name of their resource. */
export const sampleCluster: Readonly<Record<string, readonly KubernetesObject[]>> = {
  namespaces: [object("v1", "Namespace", "shop"), object("v1", "Namespace", "batch")],
  nodes: [
    object("v1", "Node", "a", {
      spec: { providerID: "test://a" },
      status: {
        addresses: [
          { type: "Hostname", address: "localhost" },
          { type: "InternalIP", address: "127.0.0.1" },
          { type: "InternalIP", address: "::1" },
        ],
        conditions: [{ type: "DiskPressure", status: "False" }],
        daemonEndpoints: { kubeletEndpoint: { Port: 10_250 } },
      },
    }),
    object("v1", "Node", "b"),
  ],
  pods: [
    object(
      "v1",
      "Pod",
      "shop/web",
      {
        spec: {
          nodeName: "a",
          containers: [
            {
              name: "app",
              image: "app:1",
              ports: [
                { name: "web", containerPort: 8_080 },
                { containerPort: 9_090, protocol: "UDP" },
              ],
            },
          ],
          initContainers: [{ name: "setup", image: "setup:1" }],
        },
        status: {
          phase: "Running",
          podIP: "127.0.1.1",
          hostIP: "127.0.0.1",
          conditions: [{ type: "Ready", status: "True" }],
          containerStatuses: [{ name: "app", containerID: "containerd://1" }],
        },
      },
      ownedBy("ReplicaSet", "web-1"),
    ),
    simplePod("shop/pending", ""),
    simplePod("batch/report", "127.0.1.2", ownedBy("Job", "report-1")),
  ],
  replicasets: [object("apps/v1", "ReplicaSet", "shop/web-1", {}, ownedBy("Deployment", "web"))],
  jobs: [object("batch/v1", "Job", "batch/report-1", {}, ownedBy("CronJob", "report"))],
  services: [
    object("v1", "Service", "shop/web", {
      spec: {
        type: "LoadBalancer",
        clusterIP: "127.0.2.1",
        ports: [http],
        ipFamilyPolicy: "PreferDualStack",
        ipFamilies: ["IPv4"],
      },
      status: {
        loadBalancer: { ingress: [{ ip: "127.0.3.1" }, { hostname: "localhost" }, { ip: "127.0.3.2" }] },
      },
    }),
    object("v1", "Service", "shop/db", {
      spec: { type: "ExternalName", externalName: "localhost", ports: [http] },
    }),
  ],
  endpoints: [
    object("v1", "Endpoints", "shop/web", {
      subsets: [
        {
          addresses: [{ ip: "127.0.1.1", ...webAddress }],
          notReadyAddresses: [{ ip: "::1", targetRef: { kind: "Node", name: "b" } }],
          ports: [http],
        },
      ],
    }),
  ],
  endpointslices: [
    object(
      "discovery.k8s.io/v1",
      "EndpointSlice",
      "shop/web-4",
      {
        addressType: "IPv4",
        ports: [{ ...http, appProtocol: "http" }],
        endpoints: [
          {
            addresses: ["127.0.1.1"],
            ...webAddress,
            zone: "z",
            conditions: { ready: true, serving: true },
            deprecatedTopology: { "rack.id": "7" },
          },
          { addresses: ["127.0.1.8", "127.0.1.9"], conditions: { ready: false } },
        ],
      },
      { labels: { "kubernetes.io/service-name": "web" } },
    ),
  ],
  ingresses: [
    object("networking.k8s.io/v1", "Ingress", "shop/web", {
      spec: {
        ingressClassName: "nginx",
        tls: [{ hosts: ["*.localhost"] }],
        rules: [
          { host: "shop.localhost", http: { paths: [{ path: "/api", backend }, { backend }] } },
          { host: "a.b.localhost" },
        ],
      },
    }),
  ],
};
