import { KubeConfig } from "@kubernetes/client-node";
import { KubernetesProvider } from "@mon/hostmgr-node/kubernetes";

/** Asks the cluster that `kubectl` would ask here, or the one whose pod this is. @throws {RangeError} where there is none */
export function podsOf(statefulSet: string): KubernetesProvider {
  const kubeConfig = new KubeConfig();
  try {
    kubeConfig.loadFromDefault();
  } catch (error) {
    throw new RangeError(`expected a kubeconfig, got ${String(error)}`, { cause: error });
  }
  return new KubernetesProvider({ statefulSet, kubeConfig });
}
