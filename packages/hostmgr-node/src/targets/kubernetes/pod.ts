import type { Labels } from "@mon/hostmgr/internal";
import { list, number, string, struct } from "../decode.ts";
import { addressLabel, metaLabels } from "../labels.ts";
import { withNamespace } from "./namespace.ts";
import { nodes } from "./node.ts";
import {
  keyOf,
  type Metadata,
  type Owner,
  objectLabels,
  type RelatedObjects,
  type Resource,
  type TargetResource,
} from "./resource.ts";

/** The part of a pod that targets need. */
export interface Pod {
  readonly namespace: string;
  readonly ip: string;
  readonly nodeName: string;
  readonly controller: Owner | undefined;
  readonly labels: Labels;
  readonly containers: readonly Container[];
}

interface Container {
  readonly name: string;
  readonly image: string;
  readonly id: string | undefined;
  readonly isInit: boolean;
  readonly ports: readonly ContainerPort[];
}

interface ContainerPort {
  readonly name: string;
  readonly containerPort: number;
  readonly protocol: string;
}

type Workload = Pick<Pod, "controller">;

const decodeContainers = list(
  struct({
    name: string,
    image: string,
    ports: list(struct({ name: string, containerPort: number, protocol: string })),
  }),
);
const decodeStatuses = list(struct({ name: string, containerID: string }));
const decodePod = struct({
  spec: struct({ nodeName: string, containers: decodeContainers, initContainers: decodeContainers }),
  status: struct({
    phase: string,
    podIP: string,
    hostIP: string,
    conditions: list(struct({ type: string, status: string })),
    containerStatuses: decodeStatuses,
    initContainerStatuses: decodeStatuses,
  }),
});

export const replicaSets: Resource<Workload> = {
  api: "apis/apps/v1",
  plural: "replicasets",
  decode: decodeWorkload,
};
export const jobs: Resource<Workload> = { api: "apis/batch/v1", plural: "jobs", decode: decodeWorkload };

/** A pod has a target for each declared port, and one without a port for each container that declares none. */
export const pods: TargetResource<Pod> = {
  api: "api/v1",
  plural: "pods",
  role: "pod",
  decode(object, metadata) {
    const { spec, status } = decodePod(object);
    const { controller } = decodeWorkload(object, metadata);
    const statuses = [...status.containerStatuses, ...status.initContainerStatuses];
    return {
      namespace: metadata.namespace,
      ip: status.podIP,
      nodeName: spec.nodeName,
      controller,
      labels: {
        ...objectLabels("pod", metadata),
        ...metaLabels("kubernetes_pod", {
          ip: status.podIP,
          ready: status.conditions.find(({ type }) => type === "Ready")?.status.toLowerCase() ?? "unknown",
          phase: status.phase,
          node_name: spec.nodeName,
          host_ip: status.hostIP,
          uid: metadata.uid,
          controller_kind: controller?.kind,
          controller_name: controller?.name,
        }),
      },
      containers: [...spec.containers, ...spec.initContainers].map((container, i) => ({
        ...container,
        id: statuses.find(({ name }) => name === container.name)?.containerID,
        isInit: i >= spec.containers.length,
      })),
    };
  },
  group(pod, related) {
    const node = related.get(nodes, pod.nodeName);
    // Prometheus omits a pod whose node is unknown, so that a selector for nodes also selects pods.
    if (pod.ip === "" || (node === undefined && related.attached.includes("node")))
      return { labels: {}, targets: [] };
    const targets = pod.containers.flatMap((container) =>
      (container.ports.length > 0 ? container.ports : [undefined]).map((port) => ({
        ...addressLabel(pod.ip, port?.containerPort),
        ...containerLabels(container, port),
        ...metaLabels("kubernetes_pod_container", { id: container.id }),
      })),
    );
    return withNamespace(
      { namespace: pod.namespace, labels: { ...podLabels(pod, related), ...node?.labels }, targets },
      related,
    );
  },
};

/** Returns a pod's labels, with the names of the workloads that `attach_metadata` asks for. */
export function podLabels({ namespace, controller, labels }: Pod, related: RelatedObjects): Labels {
  const ownerOf = (resource: Resource<Workload>, name: string | undefined): Owner | undefined =>
    name === undefined ? undefined : related.get(resource, keyOf({ namespace, name }))?.controller;
  const job = nameOf(controller, "Job");
  return {
    ...labels,
    ...metaLabels("kubernetes_pod", {
      deployment_name: nameOf(ownerOf(replicaSets, nameOf(controller, "ReplicaSet")), "Deployment"),
      job_name: related.attached.includes("job") ? job : undefined,
      cronjob_name: nameOf(ownerOf(jobs, job), "CronJob"),
    }),
  };
}

/** Returns the labels of a container and one of its ports. */
export function containerLabels({ name, image, isInit }: Container, port: ContainerPort | undefined): Labels {
  return metaLabels("kubernetes_pod_container", {
    name,
    image,
    init: isInit,
    port_name: port?.name,
    port_number: port?.containerPort,
    port_protocol: port?.protocol,
  });
}

function decodeWorkload(_: unknown, { ownerReferences }: Metadata): Workload {
  return { controller: ownerReferences.find(({ controller }) => controller) };
}

function nameOf(owner: Owner | undefined, kind: string): string | undefined {
  return owner?.kind === kind ? owner.name : undefined;
}
