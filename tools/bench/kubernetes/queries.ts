import { pathOf } from "../queries/fleet/questions.ts";

export interface Query {
  readonly name: string;
  readonly kind: "range" | "instant" | "label values";
  readonly expression: string;
  /** The label whose values are listed. */
  readonly label?: string;
}

/** This query selects most series. It is reported on its own, because it would hide the others in their mean. */
export const broadQueryName = "series by job";

export const queries: readonly Query[] = [
  {
    name: "CPU by namespace, joined",
    kind: "range",
    expression:
      'sum by (namespace) (rate(container_cpu_usage_seconds_total{container!=""}[5m]) * on (namespace, pod) group_left (node) max by (namespace, pod, node) (kube_pod_info{host_network="false"}))',
  },
  {
    name: "memory by owner, one namespace",
    kind: "range",
    expression:
      'sum by (owner_name) (container_memory_working_set_bytes{namespace="team-3", container!=""} * on (namespace, pod) group_left (owner_name) kube_pod_owner{namespace="team-3"})',
  },
  {
    name: "API p99 by verb",
    kind: "range",
    expression:
      "histogram_quantile(0.99, sum by (verb, le) (rate(apiserver_request_duration_seconds_bucket[5m])))",
  },
  {
    name: "application p95 by namespace",
    kind: "range",
    expression:
      "histogram_quantile(0.95, sum by (namespace, le) (rate(http_request_duration_seconds_bucket[5m])))",
  },
  {
    name: "error share of one service",
    kind: "range",
    expression:
      'sum(rate(http_requests_total{job="gateway-3", code="500"}[5m])) / sum(rate(http_requests_total{job="gateway-3"}[5m]))',
  },
  {
    name: "network of one workload's pods",
    kind: "range",
    expression:
      'sum by (pod) (rate(container_network_receive_bytes_total{namespace="team-3", pod=~"gateway-3-.*"}[5m]))',
  },
  { name: "pods by phase", kind: "range", expression: "sum by (phase) (kube_pod_status_phase)" },
  {
    name: "restarts in the last hour",
    kind: "instant",
    expression: "sum by (namespace, pod) (increase(kube_pod_container_status_restarts_total[1h])) > 0",
  },
  {
    name: "top pods by memory",
    kind: "instant",
    expression: 'topk(10, sum by (namespace, pod) (container_memory_working_set_bytes{container!=""}))',
  },
  {
    name: broadQueryName,
    kind: "instant",
    expression: 'count by (job) ({job=~"kubelet|apiserver|kube-state-metrics"})',
  },
  {
    name: "values of pod in a namespace",
    kind: "label values",
    label: "pod",
    expression: 'kube_pod_info{namespace="team-3"}',
  },
  {
    name: "values of namespace",
    kind: "label values",
    label: "namespace",
    expression: '{job="kube-state-metrics"}',
  },
];

export function pathAt({ kind, expression: query, label }: Query, endMs: number, hours: number): string {
  if (kind === "instant") return pathOf({ kind, query, timeMs: endMs });
  const startMs = endMs - hours * 3_600_000;
  if (kind === "range") return pathOf({ kind, query, range: { startMs, endMs, stepMs: 60_000 } });
  const parameters = { "match[]": query, start: `${startMs / 1_000}`, end: `${endMs / 1_000}` };
  return `/api/v1/label/${label}/values?${new URLSearchParams(parameters)}`;
}
