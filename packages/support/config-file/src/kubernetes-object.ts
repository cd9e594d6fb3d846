const jobAdvice =
  "mon does not read it; write a job with kubernetes_sd_configs in prometheus.yml, or use the file that the operator generates";
const dataAdvice = "save each entry of its data as a file";

/** What to do with each kind of object that may be mistaken for a file of Prometheus or Alertmanager. */
const adviceByKind: ReadonlyMap<string, string> = new Map([
  ["PrometheusRule", "it is a rule file, so list it in rule_files or alerts.ruleFiles"],
  ["ServiceMonitor", jobAdvice],
  ["PodMonitor", jobAdvice],
  ["Probe", jobAdvice],
  ["ScrapeConfig", jobAdvice],
  ["Prometheus", "use the prometheus.yml that the operator generates"],
  ["Alertmanager", "use the alertmanager.yml that the operator generates"],
  ["AlertmanagerConfig", "use the alertmanager.yml that the operator generates"],
  ["ConfigMap", dataAdvice],
  ["Secret", dataAdvice],
]);

/**
 * If a file is a manifest with such an object, returns an error message that says so. It searches the text, because a manifest may
 * have several documents, a `List`, or the markup of a Helm template.
 */
export function kubernetesObjectProblem(text: string): string | undefined {
  if (!isManifest(text)) return undefined;
  for (const [, kind] of text.matchAll(/\bkind"?: *["']?(\w+)/g)) {
    const advice = adviceByKind.get(kind!);
    if (advice === undefined) continue;
    const reader = advice === dataAdvice ? "" : " for the Prometheus Operator";
    return `the file is a Kubernetes ${kind}${reader}: ${advice}`;
  }
  // Other kinds are not refused, because a kubeconfig has one too.
  if (!/\bkind"?: *["']?List\b/.test(text)) return undefined;
  return "the file is a Kubernetes List without rules or configuration of Prometheus or Alertmanager";
}

/** Whether a file is a manifest that names the kind PrometheusRule, in any of its documents or in a `List`. */
export function hasPrometheusRule(text: string): boolean {
  return isManifest(text) && /\bkind"?: *["']?PrometheusRule(?:List)?\b/.test(text);
}

function isManifest(text: string): boolean {
  return /^apiVersion:/m.test(text) || /^\s*\{\s*"(?:apiVersion|kind)":/.test(text);
}
