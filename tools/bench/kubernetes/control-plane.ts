import { forever, type Series, SeriesGroup } from "./series-group.ts";
import { counter, hex, indexes, mix, words } from "./values.ts";

export interface Deployment {
  readonly namespace: string;
  readonly name: string;
  /** The name of its current replica set. */
  readonly replicaSet: string;
}

export const podsPerDeployment = 5;
export const stateMetricsTarget = { job: "kube-state-metrics", instance: "127.3.0.1:8443" } as const;

const applications = words("checkout search billing gateway catalog mailer");
const builtInResources = words(
  "pods nodes services endpoints configmaps secrets leases events deployments replicasets",
);
const customResources = indexes(45).map((i) => `widgets${i}`);
const requestKinds = [
  { verb: "GET", scope: "resource" },
  { verb: "LIST", scope: "namespace" },
  { verb: "LIST", scope: "cluster" },
  { verb: "POST", scope: "resource" },
  { verb: "PUT", scope: "resource" },
];
const sliBounds = words("0.05 0.1 0.2 0.4 0.6 0.8 1 1.25 1.5 2 3 4 5 6 8 10 15 20 30 45 60");
const durationBounds = [0.005, 0.025, ...sliBounds];
const sizeBounds = words("1000 10000 100000 1e+06 1e+07 1e+08 1e+09");

export function deploymentOf(index: number): Deployment {
  const name = `${applications[index % applications.length]}-${index}`;
  return { namespace: `team-${index % 25}`, name, replicaSet: `${name}-${hex(mix(3, index), 10)}` };
}

/** Returns the series of kube-state-metrics that belong to no node or pod. */
export function deploymentSeries(pods: number): Series[] {
  const group = new SeriesGroup(7, forever, stateMetricsTarget);
  group.addScrapeSeries();
  const deployments = indexes(Math.ceil(pods / podsPerDeployment)).map(deploymentOf);
  for (const { namespace, name, replicaSet } of deployments) {
    const labels = { namespace, deployment: name };
    const fields =
      "spec_replicas status_replicas status_replicas_ready status_replicas_available status_replicas_updated metadata_generation status_observed_generation";
    group.addEach("kube_deployment_", fields, labels, podsPerDeployment);
    for (const condition of ["Available", "Progressing"])
      group.addStates(
        "kube_deployment_status_condition",
        { ...labels, condition },
        "status",
        "true false unknown",
        "true",
      );
    const owner = { owner_kind: "Deployment", owner_name: name, owner_is_controller: true };
    const earlier = [1, 2, 3].map((revision) => `${name}-${hex(mix(8, revision), 10)}`);
    for (const replicaset of [replicaSet, ...earlier]) {
      group.add("kube_replicaset_owner", { namespace, replicaset, ...owner }, 1);
      const replicas = replicaset === replicaSet ? podsPerDeployment : 0;
      for (const field of words("spec status status_ready"))
        group.add(`kube_replicaset_${field}_replicas`, { namespace, replicaset }, replicas);
    }
  }
  return group.series;
}

/** Returns the series of an API server. Requests for custom resources are rare. */
export function apiServerSeries(index: number): Series[] {
  const group = new SeriesGroup(mix(9, index), forever, {
    job: "apiserver",
    instance: `127.2.0.${index + 1}:6443`,
    namespace: "default",
    service: "kubernetes",
    endpoint: "https",
  });
  group.addScrapeSeries();
  group.add("rest_client_exec_plugin_ttl_seconds", {}, Number.POSITIVE_INFINITY);
  for (const resource of [...builtInResources, ...customResources]) {
    const [apiGroup, perSecond] = builtInResources.includes(resource) ? ["", 3] : ["example.org", 0.002];
    for (const kind of requestKinds) {
      const labels = { ...kind, component: "apiserver", group: apiGroup, version: "v1", resource };
      group.addHistogram("apiserver_request_duration_seconds", labels, durationBounds, perSecond, 0.02);
      group.addHistogram("apiserver_request_sli_duration_seconds", labels, sliBounds, perSecond, 0.02);
      group.addHistogram("apiserver_response_sizes", labels, sizeBounds, perSecond, 5e3);
      for (const code of [200, 404, 500]) {
        const requests = counter(code === 200 ? perSecond : perSecond / 1_000);
        group.add("apiserver_request_total", { ...labels, code }, requests);
      }
    }
    for (const operation of ["get", "list"]) {
      const labels = { operation, type: resource };
      group.addHistogram("etcd_request_duration_seconds", labels, durationBounds, perSecond, 0.01);
    }
  }
  return group.series;
}
