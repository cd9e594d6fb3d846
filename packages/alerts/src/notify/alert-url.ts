import { type Alert, fingerprintOf } from "../evaluate/alert.ts";

/**
 * The address of an alert's page. It has the alert's start time, so that it leads to the same period after the alert has resolved or
 * fired again.
 *
 * @param externalUrl - where people reach the console, with or without a path
 * @returns empty without an external URL
 */
export function alertUrl(externalUrl: string, alert: Pick<Alert, "activeAtMs" | "labels">): string {
  return routeUrl(externalUrl, `/alerts/${fingerprintOf(alert.labels)}?at=${alert.activeAtMs}`);
}

/** The address of the list of all alerts; empty without an external URL. */
export function alertListUrl(externalUrl: string): string {
  return routeUrl(externalUrl, "/alerts");
}

function routeUrl(externalUrl: string, route: string): string {
  if (externalUrl === "") return "";
  const [, base = "", query = ""] = /^([^?#]*)(\?[^#]*)?/.exec(externalUrl)!;
  // The console loads its files relative to its address, so a path must end with a slash.
  return `${base.replace(/\/?$/, "/")}${query}#${route}`;
}
