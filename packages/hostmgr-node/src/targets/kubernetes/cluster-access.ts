import path from "node:path";
import { formatHostAndPort } from "@mon/base/internal";
import { failureText, secretText } from "@mon/http-client/internal";
import type { ApiEndpoint } from "../json-api.ts";
import type { KubernetesSourceConfig } from "../source-config.ts";
import { readKubeconfig } from "./kubeconfig.ts";

/** What Kubernetes provides to a pod. */
export interface PodEnvironment {
  readonly env: NodeJS.ProcessEnv;
  readonly serviceAccountFolder: string;
}

/** Returns the API server's address and the current credentials for it. */
export async function apiEndpointOf(
  { apiServer, http, kubeconfigFile }: KubernetesSourceConfig,
  { env, serviceAccountFolder }: PodEnvironment,
  signal: AbortSignal,
): Promise<ApiEndpoint> {
  if (apiServer) return { url: apiServer, http };
  if (kubeconfigFile)
    return readKubeconfig(kubeconfigFile, env, signal).catch((cause) => {
      throw new Error(`${kubeconfigFile}: ${failureText(cause)}`, { cause });
    });
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = env;
  if (!host || !port)
    throw new Error(
      "KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set: outside a pod, set api_server or kubeconfig_file",
    );
  return {
    url: `https://${formatHostAndPort({ host, port: Number(port) })}`,
    http: {
      authorization: { type: "Bearer", credentials: { file: path.join(serviceAccountFolder, "token") } },
      tls: { ca: { file: path.join(serviceAccountFolder, "ca.crt") } },
      proxy: { fromEnvironment: true },
    },
  };
}

/** Returns the namespaces to watch. As in the API, an empty name means all of them. */
export async function namespacesOf(
  config: KubernetesSourceConfig,
  { serviceAccountFolder }: PodEnvironment,
): Promise<string[]> {
  const names = new Set(config.namespaces);
  if (config.includesOwnNamespace) {
    const file = path.join(serviceAccountFolder, "namespace");
    const own = await secretText({ file });
    if (own === "") throw new Error(`cannot determine the pod's namespace, because ${file} is empty`);
    names.add(own);
  }
  return names.size === 0 || names.has("") ? [""] : [...names];
}
