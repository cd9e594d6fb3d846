import { resolve } from "node:path";
import {
  accountOf,
  prepareServiceFiles,
  serviceDataDir,
  serviceSettings,
  settingsFolder,
} from "@mon/runtime/service-files";

/**
 * Merges a new `broker.yaml` with the one that `mon service install` has created, keeping the lines that were added to that.
 *
 * @returns undefined if the existing file has another origin, or if both files have keys of the same section
 */
export function completedSettings(
  directory: string,
  existing: Buffer,
  wanted: string | Uint8Array,
): string | undefined {
  const { initial } = serviceSettings.broker;
  const [before, text] = [existing.toString(), Buffer.from(wanted).toString()];
  if (!before.startsWith(initial)) return undefined;
  const added = before.slice(initial.length);
  const sectionsOf = (yaml: string): string[] => yaml.match(/^\w+/gm) ?? [];
  if (sectionsOf(added).some((section) => sectionsOf(text).includes(section))) return undefined;
  const dataDir = `dataDir: ${JSON.stringify(resolve(directory, "data"))}`;
  return `${text.replace(dataDir, `dataDir: "${serviceDataDir}"`).trimEnd()}\n${added}`;
}

/**
 * Lets the installed services read the new files of a directory.
 *
 * @returns what was changed, and whether the directory is that of the broker's service
 */
export function grantToServices(directory: string): {
  readonly notes: string[];
  readonly hasBroker: boolean;
} {
  if (resolve(directory) !== settingsFolder || process.getuid?.() !== 0)
    return { notes: [], hasBroker: false };
  const notes = (["broker", "agent"] as const).flatMap((name) => {
    const account = accountOf(name);
    return account === undefined ? [] : prepareServiceFiles(name, account);
  });
  return { notes, hasBroker: accountOf("broker") !== undefined };
}
