import type { Alert, Notification } from "@mon/alerts";
import type { ChatService } from "./chat-service.ts";

/** Limits of the parts of a message. With them the title and one alert always fit into the smallest message. */
const nameBytesMax = 128;
const summaryBytesMax = 320;
const labelsBytesMax = 160;
const linkBytesMax = 256;
/** Reserved for the line that counts the alerts that do not fit. */
const omittedBytes = 64;

/** The labels that name a host, in order of preference. */
const hostLabels = ["instance", "host", "hostname", "node"];

/** What a message has in addition to its alerts. */
export interface ChatTextOptions {
  readonly keyword: string | undefined;
  /** Empty for none. */
  readonly externalUrl: string;
}

/**
 * Writes a message as plain text: a title, a line for each alert, and a link. Alerts that exceed the service's size limit are counted.
 *
 *     [FIRING] HostDown: 1 firing, 1 resolved
 *     firing: db-7: no reports for 2m (severity=critical; since 2026-11-23 17:26:00 UTC)
 *     resolved: db-8: no reports for 2m (severity=critical; ended 2026-11-23 17:31:00 UTC)
 */
export function chatText(
  notification: Notification,
  service: Pick<ChatService, "escape" | "textBytesMax">,
  { keyword, externalUrl }: ChatTextOptions,
): string {
  const { alerts } = notification;
  const names = new Set(alerts.map(({ labels }) => labels.get("alertname") || "alert"));
  const title = titleOf(notification, names.size === 1 ? [...names][0]! : "alerts");
  const lines = [service.escape(keyword === undefined ? title : `${keyword} ${title}`)];
  const link = externalUrl === "" || bytesOf(externalUrl) > linkBytesMax ? [] : [service.escape(externalUrl)];
  let freeBytes = service.textBytesMax - omittedBytes - bytesOf([...lines, ...link].join("\n"));
  for (const alert of alerts) {
    const line = service.escape(lineOf(alert, names.size > 1));
    freeBytes -= bytesOf(line);
    if (freeBytes < 0) break;
    lines.push(line);
  }
  const omitted = alerts.length - (lines.length - 1);
  return [...lines, ...(omitted > 0 ? [`and ${omitted} more: monctl alert ls`] : []), ...link].join("\n");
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
    clipped((hostLabel && labels.get(hostLabel)) ?? "", nameBytesMax),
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

/** Puts a text on one line, and cuts it between two characters. */
function clipped(text: string, bytesMax: number): string {
  const line = text.replace(/[\s\p{Cc}]+/gu, " ").trim();
  const { read } = new TextEncoder().encodeInto(line, new Uint8Array(bytesMax));
  return read === line.length ? line : `${line.slice(0, read)}…`;
}

/** The size of a line in a JSON string. Its two quotes stand for the escaped line break. */
function bytesOf(line: string): number {
  return Buffer.byteLength(JSON.stringify(line));
}
