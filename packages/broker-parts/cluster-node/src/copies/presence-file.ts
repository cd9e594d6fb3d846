import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import type { PresenceRecord } from "@mon/replication";
import { writeDurably } from "@mon/runtime";

const name = "presence.json";

/** Returns undefined if the file is missing or unreadable. The broker then assumes that it has missed writes. */
export function readPresence(dataDir: string): PresenceRecord | undefined {
  try {
    const { format, atMs, isPeerSilent } = JSON.parse(readFileSync(resolve(dataDir, name), "utf8"));
    const isValid = format === 1 && Number.isFinite(atMs) && typeof isPeerSilent === "boolean";
    return isValid ? { format, atMs, isPeerSilent } : undefined;
  } catch {
    return undefined;
  }
}

/** @throws if the file cannot be written */
export function writePresence(dataDir: string, record: PresenceRecord): void {
  writeDurably(resolve(dataDir, name), `${JSON.stringify(record)}\n`);
}
