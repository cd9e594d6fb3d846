import type { Labels } from "@mon/hostmgr/internal";
import type { TargetGroup } from "@mon/hostmgr/targets";
import { boolean, list, number, optional, string, stringMap, struct } from "../decode.ts";
import { addressLabel, metaLabels } from "../labels.ts";
import { withNamespace } from "./namespace.ts";
import { nodes } from "./node.ts";
import { containerLabels, type Pod, podLabels, pods } from "./pod.ts";
import { keyOf, objectLabels, presenceLabels, type RelatedObjects, type TargetResource } from "./resource.ts";
import { services } from "./service.ts";

/** What an Endpoints object and an EndpointSlice have in common. */
interface EndpointSet {
  readonly namespace: string;
  readonly serviceName: string;
  /** Only a slice has one. */
  readonly addressType?: string;
  readonly labels: Labels;
  readonly endpoints: readonly Endpoint[];
}

/** One port of one address. */
interface Endpoint {
  readonly labels: Labels;
  readonly port: number | undefined;
  /** Replaces the protocol of the container's port, as Prometheus does for Endpoints objects. */
  readonly protocol?: string;
  readonly nodeName: string;
  readonly podKey: string;
}

const decodeReference = struct({ kind: string, namespace: string, name: string });
const decodePorts = list(
  struct({ name: string, port: optional(number), protocol: string, appProtocol: optional(string) }),
);
const addressFields = { hostname: optional(string), nodeName: string, targetRef: decodeReference };
const decodeAddresses = list(struct({ ...addressFields, ip: string }));
const decodeEndpoints = struct({
  subsets: list(
    struct({ addresses: decodeAddresses, notReadyAddresses: decodeAddresses, ports: decodePorts }),
  ),
});
const decodeSliceEndpoint = struct({
  ...addressFields,
  addresses: list(string),
  zone: optional(string),
  conditions: struct({
    ready: optional(boolean),
    serving: optional(boolean),
    terminating: optional(boolean),
  }),
  deprecatedTopology: stringMap,
});
const decodeSlice = struct({ addressType: string, ports: decodePorts, endpoints: list(decodeSliceEndpoint) });

/** An Endpoints object has a target for each port of each address, whether it is ready or not. */
export const endpoints: TargetResource<EndpointSet> = {
  api: "api/v1",
  plural: "endpoints",
  role: "endpoints",
  decode: (object, metadata) => ({
    namespace: metadata.namespace,
    serviceName: metadata.name,
    labels: objectLabels("endpoints", metadata),
    endpoints: decodeEndpoints(object).subsets.flatMap(({ addresses, notReadyAddresses, ports }) =>
      [...addresses, ...notReadyAddresses].flatMap(({ ip, hostname, nodeName, targetRef }, i) =>
        ports.map(({ name, port, protocol }) => ({
          port,
          protocol,
          nodeName: nodeName || referredKey(targetRef, "Node"),
          podKey: referredKey(targetRef, "Pod"),
          labels: {
            ...addressLabel(ip, port),
            ...metaLabels("kubernetes_endpoint", {
              hostname,
              node_name: nodeName,
              ready: i < addresses.length,
              port_name: name,
              port_protocol: protocol,
              address_target_kind: targetRef.kind,
              address_target_name: targetRef.name,
            }),
          },
        })),
      ),
    ),
  }),
  group: groupOf,
};

/** An EndpointSlice has a target for each port of each address. */
export const endpointSlices: TargetResource<EndpointSet> = {
  api: "apis/discovery.k8s.io/v1",
  plural: "endpointslices",
  role: "endpointslice",
  decode(object, metadata) {
    const slice = decodeSlice(object);
    return {
      namespace: metadata.namespace,
      serviceName: metadata.labels["kubernetes.io/service-name"] ?? "",
      addressType: slice.addressType,
      labels: {
        ...objectLabels("endpointslice", metadata),
        ...metaLabels("kubernetes_endpointslice", { address_type: slice.addressType }),
      },
      endpoints: slice.endpoints.flatMap((endpoint) => sliceEndpoints(endpoint, slice.ports)),
    };
  },
  group: groupOf,
};

function sliceEndpoints(
  endpoint: ReturnType<typeof decodeSliceEndpoint>,
  ports: ReturnType<typeof decodePorts>,
): Endpoint[] {
  const { hostname, nodeName, zone, targetRef, deprecatedTopology } = endpoint;
  const prefix = "kubernetes_endpointslice";
  const labels = {
    ...metaLabels(`${prefix}_address_target`, { kind: targetRef.kind, name: targetRef.name }),
    ...metaLabels(`${prefix}_endpoint`, { hostname, node_name: nodeName, zone }),
    ...metaLabels(`${prefix}_endpoint_conditions`, endpoint.conditions),
    ...metaLabels(`${prefix}_endpoint_topology`, deprecatedTopology),
    ...presenceLabels(`${prefix}_endpoint_topology_present`, deprecatedTopology),
  };
  return ports.flatMap(({ name, port, protocol, appProtocol }) =>
    endpoint.addresses.map((address) => ({
      port,
      nodeName: referredKey(targetRef, "Node") || nodeName,
      podKey: referredKey(targetRef, "Pod"),
      labels: {
        ...addressLabel(address, port),
        ...labels,
        ...metaLabels(prefix, {
          port,
          port_name: name,
          port_protocol: protocol,
          port_app_protocol: appProtocol,
        }),
      },
    })),
  );
}

/** Joins endpoints with their service, pods and nodes. The other ports of those pods become targets too. */
function groupOf(set: EndpointSet, related: RelatedObjects): Omit<TargetGroup, "id"> {
  const { namespace, addressType } = set;
  const service = related.get(services, keyOf({ namespace, name: set.serviceName }));
  // A dual-stack service has slices for both families, which would have each pod scraped twice.
  if (addressType && service?.primaryFamily && addressType !== service.primaryFamily)
    return { labels: {}, targets: [] };
  const servicePorts = new Map<Pod, Set<number | undefined>>();
  const targets = set.endpoints.map((endpoint): Labels => {
    const labels = { ...endpoint.labels, ...related.get(nodes, endpoint.nodeName)?.labels };
    const pod = related.get(pods, endpoint.podKey);
    if (pod === undefined) return labels;
    servicePorts.set(pod, (servicePorts.get(pod) ?? new Set<number | undefined>()).add(endpoint.port));
    return { ...labels, ...podLabels(pod, related), ...servingContainerLabels(pod, endpoint) };
  });
  for (const [pod, ports] of servicePorts) {
    if (pod.ip === "") continue;
    for (const container of pod.containers)
      for (const port of container.ports.filter(({ containerPort }) => !ports.has(containerPort)))
        targets.push({
          ...addressLabel(pod.ip, port.containerPort),
          ...containerLabels(container, port),
          ...podLabels(pod, related),
        });
  }
  return withNamespace({ namespace, labels: { ...service?.labels, ...set.labels }, targets }, related);
}

/** Returns the labels of the last container that declares an endpoint's port. */
function servingContainerLabels(pod: Pod, endpoint: Endpoint): Labels {
  for (const container of pod.containers.toReversed()) {
    const port = container.ports.find(({ containerPort }) => containerPort === endpoint.port);
    if (port !== undefined)
      return containerLabels(container, { ...port, protocol: endpoint.protocol ?? port.protocol });
  }
  return {};
}

/** Returns the key of the object that a reference names, or an empty string if that has another kind. */
function referredKey(reference: ReturnType<typeof decodeReference>, kind: "Node" | "Pod"): string {
  if (reference.kind !== kind) return "";
  return kind === "Node" ? reference.name : keyOf(reference);
}
