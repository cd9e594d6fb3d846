import { type ConfigSection, readHttpClientConfig, readUrl } from "@mon/config-file/internal";
import { isDefaultHttp, requiredChoice } from "../read-fields.ts";
import type { KubernetesRole, KubernetesSelector, KubernetesSourceConfig } from "../source-config.ts";

/** The other kinds of objects that each role can have selectors for. */
const relatedRoles: Partial<Record<KubernetesRole, readonly KubernetesRole[]>> = {
  pod: ["node"],
  endpoints: ["pod", "service"],
  endpointslice: ["pod", "service"],
};

/** Reads an entry of `kubernetes_sd_configs`. */
export function readKubernetes(entry: ConfigSection): KubernetesSourceConfig {
  const role = requiredChoice(entry, "role", [
    "node",
    "pod",
    "service",
    "endpoints",
    "endpointslice",
    "ingress",
  ]);
  const namespaces = entry.section("namespaces");
  const metadata = entry.section("attach_metadata");
  const http = readHttpClientConfig(entry);
  const config: KubernetesSourceConfig = {
    kind: "kubernetes",
    role,
    apiServer: readApiServer(entry),
    http,
    kubeconfigFile: entry.file("kubeconfig_file"),
    namespaces: namespaces.strings("names"),
    includesOwnNamespace: namespaces.boolean("own_namespace", false),
    selectors: readSelectors(entry, role),
    attachMetadata: (["node", "namespace", "deployment", "job", "cronjob"] as const).filter((name) =>
      metadata.boolean(name, false),
    ),
  };
  namespaces.refuseUnread();
  metadata.refuseUnread();
  if (config.apiServer && config.kubeconfigFile)
    throw entry.error("kubeconfig_file", "it cannot be combined with api_server; remove one");
  if (!config.apiServer && !isDefaultHttp(http))
    throw entry.error(
      "api_server",
      "this field is required if the entry has credentials or other HTTP settings",
    );
  if (config.includesOwnNamespace && (config.apiServer || config.kubeconfigFile))
    throw namespaces.error(
      "own_namespace",
      "it cannot be combined with api_server or kubeconfig_file; list the namespace in names",
    );
  return config;
}

function readApiServer(entry: ConfigSection): string | undefined {
  const address = entry.string("api_server");
  if (address === "") return undefined;
  // Kubernetes's client takes an address without a scheme as HTTP.
  return address.includes("://") ? readUrl(entry, "api_server") : `http://${address}`;
}

function readSelectors(entry: ConfigSection, sourceRole: KubernetesRole): KubernetesSelector[] {
  const selectors: KubernetesSelector[] = [];
  for (const section of entry.sections("selectors")) {
    const role = requiredChoice(section, "role", [sourceRole, ...(relatedRoles[sourceRole] ?? [])]);
    if (selectors.some((other) => other.role === role))
      throw section.error("role", `another selector already has the role ${role}; combine them`);
    selectors.push({ role, label: section.string("label"), field: section.string("field") });
    section.refuseUnread();
  }
  return selectors;
}
