import type { LogEntry, NotificationLog } from "@mon/alerts/internal/routing";
import type { TableFile } from "../../src/routing/table-file.ts";

/** Returns the content of each simulated file, by its path. */
export const notificationFiles: Map<string, () => readonly LogEntry[]> = new Map();

/** Replaces the function of this name, because the timing of real files would make runs differ. */
export function createNotificationFile(
  path: string,
  log: NotificationLog,
): Pick<TableFile, "close" | "open"> {
  return {
    async open(nowMs) {
      log.merge(notificationFiles.get(path)?.() ?? [], nowMs);
      notificationFiles.set(path, () => log.since(0));
    },
    async close() {},
  };
}
