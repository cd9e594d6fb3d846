import type { Alert } from "../../evaluate/alert.ts";
import { alertListUrl, alertUrl } from "../../notify/alert-url.ts";
import type { Notification } from "../../notify/grouping.ts";
import type { ChatService } from "./chat-service.ts";

/** Limits of the parts of a message. With them the title and one alert always fit into the smallest message. */
const nameBytesMax = 128;
const summaryBytesMax = 320;
const labelsBytesMax = 160;
const linkBytesMax = 256;
/** Reserved for the line that counts the alerts that do not fit. */
const omittedBytes = 64;
/** The number of alerts that get a link of their own. More links would crowd out the other alerts. */
const linkedAlertsMax = 5;

/** The labels that name a host, in order of preference. */
const hostLabels = ["instance", "host", "hostname", "node"];

/** Options for formatting a chat message. */
export interface ChatTextOptions {
  readonly keyword: string | undefined;
  /** The base URL for links, or empty to omit them. */
  readonly externalUrl: string;
}

/**
 * Writes a message as plain text: a title, and a line for each alert with a link to its page. If that exceeds the service's size
 * limit and one rule fires once for each host, only the hosts are listed after the first alert. Alerts that still do not fit are
 * counted. If some alerts have no link, the last line links to the list of all.
 *
 *     [FIRING] HostDown: 1 firing, 1 resolved
 *     firing: db-7: no reports for 2m (severity=critical; since 2026-11-23 17:26:00 UTC)
 *     https://mon.example.org/#/alerts/5f0c1e9a7b3d2c41?at=1795454760000
 *     resolved: db-8: no reports for 2m (severity=critical; ended 2026-11-23 17:31:00 UTC)
 *     https://mon.example.org/#/alerts/0d27b6f4c19e8a53?at=1795454760000
 */
export function chatText(
  notification: Notification,
  service: Pick<ChatService, "escape" | "textBytesMax">,
  { keyword, externalUrl }: ChatTextOptions,
): string {
  const { alerts } = notification;
  const names = new Set(alerts.map(({ labels }) => labels.get("alertname") || "alert"));
  const title = titleOf(notification, names.size === 1 ? [...names][0]! : "alerts");
  const heading = service.escape(keyword === undefined ? title : `${keyword} ${title}`);
  const linkTo = (url: string): string[] =>
    url === "" || bytesOf(url) > linkBytesMax ? [] : [service.escape(url)];
  const listLink = linkTo(alertListUrl(externalUrl));
  const freeBytes = service.textBytesMax - omittedBytes - bytesOf([heading, ...listLink].join("\n"));
  let details = fitting(alerts, freeBytes, (alert, i) => {
    const link = i < linkedAlertsMax ? linkTo(alertUrl(externalUrl, alert)) : [];
    return [service.escape(lineOf(alert, names.size > 1)), ...link].join("\n");
  });
  let hosts: string[] = [];
  if (details.length < alerts.length && names.size === 1 && haveDistinctHosts(alerts)) {
    details = details.slice(0, 1);
    hosts = fitting(
      hostList(alerts.slice(details.length)),
      freeBytes - bytesOf(details.join("")),
      service.escape,
    );
  }
  const lines = [heading, details.join("\n") + hosts.join("")];
  const omitted = alerts.length - details.length - hosts.length;
  if (omitted > 0) lines.push(`and ${omitted} more: monctl alert ls`);
  return [...lines, ...(alerts.length > Math.min(details.length, linkedAlertsMax) ? listLink : [])].join(
    "\n",
  );
}

/** Formats the leading items that fit into a number of bytes. */
function fitting<Item>(
  items: readonly Item[],
  bytesMax: number,
  format: (item: Item, index: number) => string,
): string[] {
  const texts: string[] = [];
  let bytes = 0;
  for (const [i, item] of items.entries()) {
    const text = format(item, i);
    bytes += bytesOf(text);
    if (bytes > bytesMax) break;
    texts.push(text);
  }
  return texts;
}

function hostOf({ labels }: Pick<Alert, "labels">): string {
  return clipped(hostLabels.map((name) => labels.get(name)).find(Boolean) ?? "", nameBytesMax);
}

function haveDistinctHosts(alerts: readonly Alert[]): boolean {
  return new Set(alerts.map(hostOf).filter(Boolean)).size === alerts.length;
}

/** Returns each alert's host with the separator before it. Together they form one sorted line for each state. */
function hostList(alerts: readonly Alert[]): string[] {
  const { compare } = new Intl.Collator("en", { numeric: true });
  return [...Map.groupBy(alerts, ({ state }) => state)].flatMap(([state, group]) =>
    group
      .map(hostOf)
      .sort(compare)
      .map((host, i) => (i === 0 ? `\n${state}: ${host}` : `, ${host}`)),
  );
}

function titleOf({ status, alerts }: Notification, name: string): string {
  const counts = [...Map.groupBy(alerts, ({ state }) => state)].map(
    ([state, { length }]) => `${length} ${state}`,
  );
  return `[${status.toUpperCase()}] ${clipped(name, nameBytesMax)}: ${counts.join(", ")}`;
}

function lineOf({ labels, annotations, state, activeAtMs, resolvedAtMs }: Alert, withName: boolean): string {
  const hostLabel = hostLabels.find((name) => labels.get(name));
  const parts = [
    state,
    hostOf({ labels }),
    clipped(withName ? labels.get("alertname") : "", nameBytesMax),
    clipped(annotations.get("summary") || annotations.get("description") || "", summaryBytesMax),
  ];
  const others = [...labels].filter(([name]) => name !== "alertname" && name !== hostLabel);
  const details = [
    clipped(others.map(([name, value]) => `${name}=${value}`).join(", "), labelsBytesMax),
    resolvedAtMs === undefined ? `since ${timeOf(activeAtMs)}` : `ended ${timeOf(resolvedAtMs)}`,
  ];
  return `${parts.filter(Boolean).join(": ")} (${details.filter(Boolean).join("; ")})`;
}

function timeOf(atMs: number): string {
  return `${new Date(atMs).toISOString().slice(0, 19).replace("T", " ")} UTC`;
}

/** Collapses a string to one line, and truncates it at a character boundary. */
function clipped(text: string, bytesMax: number): string {
  const line = text.replace(/[\s\p{Cc}]+/gu, " ").trim();
  const { read } = new TextEncoder().encodeInto(line, new Uint8Array(bytesMax));
  return read === line.length ? line : `${line.slice(0, read)}…`;
}

/** Returns the size of a line in a JSON string. The two quotes account for the escaped newline that follows it. */
function bytesOf(line: string): number {
  return Buffer.byteLength(JSON.stringify(line));
}
