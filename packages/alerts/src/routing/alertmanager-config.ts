import type { ConfigSection } from "@mon/config-file/internal";
import { type ReceiversConfig, readReceivers } from "../receivers/read-receivers.ts";
import { type InhibitRule, readInhibitRules } from "./inhibition.ts";
import { readRouteTree } from "./read-route.ts";
import { allRoutes, type Route } from "./route.ts";
import { readTimeIntervals } from "./time-intervals.ts";

/** The content of an `alertmanager.yml`. */
export interface AlertmanagerConfig extends ReceiversConfig {
  readonly route: Route;
  readonly inhibitRules: readonly InhibitRule[];
}

/**
 * Reads an Alertmanager's configuration, without any I/O. What works, differs or is unsupported is recorded in `root.findings`.
 *
 * @throws {RangeError} with the field, if the file is invalid or has an unknown field
 */
export function readAlertmanagerConfig(root: ConfigSection): AlertmanagerConfig {
  const receivers = readReceivers(root);
  const route = readRouteTree(root, {
    receivers: new Set(receivers.receivers.map(({ name }) => name)),
    intervals: readTimeIntervals(root),
  });
  const inhibitRules = readInhibitRules(root);
  root.note("works", "route", `${counted(allRoutes(route), "route")} with grouping and timers`);
  if (inhibitRules.length > 0) root.note("works", "inhibit_rules", counted(inhibitRules, "inhibition rule"));
  root.skip("differs", "tracing", "mon sends no traces of its own work");
  root.skip(
    "unsupported",
    "event_recorder",
    "mon does not export events; monctl alert deliveries lists notifications",
  );
  root.refuseUnread();
  return { ...receivers, route, inhibitRules };
}

function counted({ length }: readonly unknown[], noun: string): string {
  return `${length} ${noun}${length === 1 ? "" : "s"}`;
}
