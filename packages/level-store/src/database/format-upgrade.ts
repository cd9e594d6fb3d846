import type { BatchLog } from "./batch-log.ts";
import { type DirectoryFormat, encodeVersion, formatVersion, type Version, versionKey } from "./version.ts";

export interface FormatUpgradeDeps {
  readonly batches: BatchLog;
  /** The newest format that the directory may have now. */
  readonly allowedFormat: () => DirectoryFormat;
  /** Called when format 3 has been recorded. */
  readonly onUpgrade: () => void;
}

/**
 * Moves a directory from format 2 to format 3 as soon as that is allowed. Earlier releases refuse format 3, so it is recorded before
 * the first segment is written. The upgrade is never undone.
 */
export class FormatUpgrade {
  readonly #deps: FormatUpgradeDeps;
  #version: Version;

  constructor(deps: FormatUpgradeDeps, version: Version) {
    this.#deps = deps;
    this.#version = version;
  }

  get format(): number {
    return this.#version.format;
  }

  /** Whether format 3 is durably recorded. */
  get isDone(): boolean {
    return this.#version.format === formatVersion;
  }

  /** Records format 3 if it is allowed. @returns whether segments may be written */
  async attempt(): Promise<boolean> {
    if (this.isDone) return true;
    if (this.#deps.allowedFormat() < formatVersion) return false;
    const version = { ...this.#version, format: formatVersion };
    await this.#deps.batches.append((batch) => batch.put(versionKey, encodeVersion(version)));
    if (!this.isDone) this.#deps.onUpgrade();
    this.#version = version;
    return true;
  }
}
