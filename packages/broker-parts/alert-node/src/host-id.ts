import { HostNames } from "@mon/intake";
import type { Labels } from "@mon/promql";

const names = new HostNames();

/** The host of a target or an alert, as remote write chooses it; empty if the labels name none. */
export function hostIdOf(labels: Labels): string {
  return names.idOf(labels.get("host_name") || labels.get("host_id") || labels.get("instance"));
}
