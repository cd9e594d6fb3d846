import { readdir, readFile, stat } from "node:fs/promises";
import path from "node:path";
import { type Clock, sleep } from "@mon/base/internal";
import { textOf, yamlValueOf } from "@mon/config-file/internal";
import type { TargetGroup, TargetSink, TargetSource } from "@mon/hostmgr/targets";
import { FolderWatch, fileVersionOf } from "../folder-watch.ts";
import { filePatternOf } from "./file-pattern.ts";
import { decodeGroups } from "./group-list.ts";
import { documentBytesMax } from "./json-api.ts";
import type { FileSourceConfig } from "./source-config.ts";
import { SourceParts } from "./source-parts.ts";

/** A poll reads only the metadata of unchanged files, so it can be more frequent than in Prometheus. */
const pollMsMax = 5_000;
/** The delay after an event, because a file that is written in place changes in several steps. */
const settleMs = 200;
/** Parsing YAML takes far more time and memory than JSON. */
const yamlBytesMax = 16 * 1_048_576;

/** Creates the source of `file_sd_configs`. An invalid file keeps its last targets, and a deleted file loses them. */
export function fileSource(config: FileSourceConfig, clock: Clock): TargetSource {
  const pollMs = Math.min(config.refreshIntervalMs ?? pollMsMax, pollMsMax);
  const folders = [...new Set(config.files.map((pattern) => path.dirname(pattern)))];
  return {
    async run(sink, signal) {
      const files = new TargetFiles(config.files);
      let changed = new AbortController();
      const wake = (): void => changed.abort();
      const watches = folders.map(
        (folder) =>
          new FolderWatch(folder, (name) => {
            files.invalidate(path.join(folder, name ?? ""));
            wake();
          }),
      );
      signal.addEventListener("abort", wake);
      try {
        while (!signal.aborted) {
          changed = new AbortController();
          for (const watch of watches) await watch.renew();
          await files.refresh(sink);
          await sleep(clock, pollMs, changed.signal).catch(() => sleep(clock, settleMs, signal));
        }
      } finally {
        signal.removeEventListener("abort", wake);
        for (const watch of watches) watch.close();
      }
    },
  };
}

/** The files that match a list of patterns. Each version of a file is parsed once. */
class TargetFiles {
  readonly #patterns: readonly string[];
  readonly #parts = new SourceParts();
  /** The files of each pattern when its folder was last listed. */
  readonly #matches = new Map<string, string[]>();
  readonly #parsed = new Map<string, { readonly version: string; readonly groups: Promise<TargetGroup[]> }>();

  constructor(patterns: readonly string[]) {
    this.#patterns = patterns;
  }

  /** Makes the next refresh read a file even if its metadata is unchanged. */
  invalidate(file: string): void {
    this.#parsed.delete(file);
  }

  async refresh(sink: TargetSink): Promise<void> {
    const listErrors = new Map<string, unknown>();
    for (const pattern of this.#patterns) {
      try {
        this.#matches.set(pattern, await matchingFiles(pattern));
      } catch (error) {
        listErrors.set(pattern, error);
      }
    }
    const files = new Set([...this.#matches.values()].flat());
    for (const file of this.#parsed.keys()) if (!files.has(file)) this.#parsed.delete(file);
    await this.#parts.refresh([...files, ...listErrors.keys()], sink, (name) =>
      listErrors.has(name) ? Promise.reject(listErrors.get(name)) : this.#read(name),
    );
  }

  async #read(file: string): Promise<TargetGroup[]> {
    const stats = await stat(file, { bigint: true });
    const version = fileVersionOf(stats);
    const parsed = this.#parsed.get(file);
    if (parsed?.version === version) return parsed.groups;
    if (!stats.isFile()) throw new Error("this is not a regular file");
    const isJson = /\.json$/i.test(file);
    const bytesMax = isJson ? documentBytesMax : yamlBytesMax;
    if (stats.size > bytesMax)
      throw new RangeError(`the file is larger than the limit of ${bytesMax} bytes; split it`);
    const groups = readFile(file).then(
      (bytes) => decodeGroups((isJson ? JSON.parse : yamlValueOf)(textOf(bytes)), "__meta_filepath", file),
      (error) => {
        // Unlike invalid content, a failed read is worth retrying.
        this.invalidate(file);
        throw error;
      },
    );
    this.#parsed.set(file, { version, groups });
    return groups;
  }
}

async function matchingFiles(pattern: string): Promise<string[]> {
  const expression = filePatternOf(pattern);
  if (expression === undefined) throw new SyntaxError("this is not a valid pattern");
  const folder = path.dirname(pattern);
  const names = await readdir(folder).catch((error) => {
    if (error.code === "ENOENT") return [];
    throw error;
  });
  return names
    .filter((name) => expression.test(name))
    .sort()
    .map((name) => path.join(folder, name));
}
