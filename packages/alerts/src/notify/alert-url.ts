import { type Alert, fingerprintOf } from "../evaluate/alert.ts";

/**
 * Returns the URL of an alert's page. It includes the alert's start time, so that it still shows the same period after the
 * alert has resolved or fired again.
 *
 * @param externalUrl - the URL at which users reach the console, with or without a path
 * @returns an empty string if there is no external URL
 */
export function alertUrl(
  externalUrl: string,
  alert: Pick<Alert, "activeAtMs" | "labels" | "ruleLabels">,
): string {
  return routeUrl(
    externalUrl,
    `/alerts/${fingerprintOf(alert.ruleLabels ?? alert.labels)}?at=${alert.activeAtMs}`,
  );
}

/** Returns the URL of the alert list, or an empty string if there is no external URL. */
export function alertListUrl(externalUrl: string): string {
  return routeUrl(externalUrl, "/alerts");
}

function routeUrl(externalUrl: string, route: string): string {
  if (externalUrl === "") return "";
  const [, base = "", query = ""] = /^([^?#]*)(\?[^#]*)?/.exec(externalUrl)!;
  // The console loads its files relative to its address, so a path must end with a slash.
  return `${base.replace(/\/?$/, "/")}${query}#${route}`;
}
