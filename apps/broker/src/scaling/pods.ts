import { KubeConfig } from "@kubernetes/client-node";
import { InvalidInputError } from "@mon/base/internal";
import { KubernetesProvider } from "@mon/hostmgr-node/kubernetes";

/** Creates a provider from the default kubeconfig or the pod's service account. @throws {RangeError} if that cannot be loaded */
export function podsOf(statefulSet: string): KubernetesProvider {
  const kubeConfig = new KubeConfig();
  try {
    kubeConfig.loadFromDefault();
  } catch (error) {
    throw new InvalidInputError(`cannot load a kubeconfig: ${String(error)}`, { cause: error });
  }
  return new KubernetesProvider({ statefulSet, kubeConfig });
}
