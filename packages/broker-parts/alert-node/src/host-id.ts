import { HostNames } from "@mon/intake";
import type { Labels } from "@mon/promql";

const names = new HostNames();

/** Returns the host id for the labels of a target or alert, by the same rule as remote write. Empty if they name no host. */
export function hostIdOf(labels: Labels): string {
  return names.idOf(labels.get("host_name") || labels.get("host_id") || labels.get("instance"));
}
