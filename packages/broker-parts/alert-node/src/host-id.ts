import { hostIdFromAddress } from "@mon/base/internal";
import type { Labels } from "@mon/promql";

/** Returns the host id for the labels of a target or alert, by the same rule as remote write. Empty if they name no host. */
export function hostIdOf(labels: Labels): string {
  return hostIdFromAddress(labels.get("host_name") || labels.get("host_id") || labels.get("instance"));
}
