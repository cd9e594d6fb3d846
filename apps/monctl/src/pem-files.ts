import { mkdir, open, readFile, rename, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { MonctlError } from "./errors.ts";
import { completedSettings } from "./installed-service.ts";

/** The file modes for secrets, which only their owner may read, and for public files. */
const secretMode = 0o600;
const publicMode = 0o644;

/** A file to be written. */
export interface NewFile {
  readonly name: string;
  readonly text: string | Uint8Array;
  readonly isSecret: boolean;
}

/** The result of {@link writeFiles}, as file names. */
export interface WrittenFiles {
  readonly written: readonly string[];
  /** Existing files that differ and were not replaced. Their new content was written to a file with {@link newSuffix}. */
  readonly kept: readonly string[];
}

/** The suffix under which new content is written when an existing configuration file is kept. */
export const newSuffix = ".new";

/** The names of certificates, keys and tokens. Any other file may hold an operator's settings. */
const replaceable = /\.(pem|key|crt|cer|p12|pfx|token|new)$/;

/**
 * Writes files into a directory. If the directory is missing, it is created with access for its owner only.
 *
 * @param mayReplace - if true, existing certificates, keys and tokens are replaced atomically, and other existing files are kept.
 * If false, nothing is written if any of the files exists. In both cases, the settings of a newly installed service are completed.
 * @throws {MonctlError} MONCTL_CONFLICT if a file exists, MONCTL_FAILURE if one cannot be written
 */
export async function writeFiles(
  directory: string,
  files: readonly NewFile[],
  mayReplace: boolean,
): Promise<WrittenFiles> {
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    if (!mayReplace) await assertAbsent(directory, files);
    const written: string[] = [];
    const kept: string[] = [];
    for (const file of files) {
      const existing = replaceable.test(file.name) ? undefined : await contentOf(join(directory, file.name));
      if (existing?.equals(Buffer.from(file.text))) continue;
      const completed = existing && completedSettings(directory, existing, file.text);
      const isKept = existing !== undefined && completed === undefined;
      const name = isKept ? file.name + newSuffix : file.name;
      await writeWhole(join(directory, name), { ...file, text: completed ?? file.text });
      written.push(name);
      if (isKept) kept.push(file.name);
    }
    return { written, kept };
  } catch (error) {
    if (error instanceof MonctlError) throw error;
    const reason = error instanceof Error ? error.message : String(error);
    throw new MonctlError("MONCTL_FAILURE", `cannot write to the directory ${directory}: ${reason}`, {
      cause: error,
    });
  }
}

/** @throws {MonctlError} MONCTL_CONFLICT if any of the files exists */
export async function assertAbsent(
  directory: string,
  files: readonly Pick<NewFile, "name" | "text">[],
): Promise<void> {
  for (const { name, text } of files) await assertNone(join(directory, name), text);
}

/** @returns undefined when there is no such file */
function contentOf(path: string): Promise<Buffer | undefined> {
  return readFile(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return undefined;
    throw error;
  });
}

async function assertNone(path: string, text: NewFile["text"]): Promise<void> {
  const existing = await contentOf(path);
  if (existing === undefined || completedSettings(dirname(path), existing, text) !== undefined) return;
  const forced = replaceable.test(path) ? "replace it" : "keep it and write the other files";
  throw new MonctlError("MONCTL_CONFLICT", `${path} already exists`, {
    hint: `choose another directory with --out instead of ${dirname(path)}, or ${forced} with --force`,
  });
}

/** Replaces a file atomically. As root, it keeps the file's owner and group, so that a service can read a renewed key. */
async function writeWhole(path: string, { text, isSecret }: NewFile): Promise<void> {
  const next = `${path}.next`;
  const file = await open(next, "w", isSecret ? secretMode : publicMode);
  try {
    // `open` does not change the mode of a leftover temporary file.
    await file.chmod(isSecret ? secretMode : publicMode);
    const previous = process.getuid?.() === 0 ? await stat(path).catch(() => undefined) : undefined;
    if (previous !== undefined) {
      await file.chown(previous.uid, previous.gid);
      await file.chmod(previous.mode & (isSecret ? 0o640 : publicMode));
    }
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(next, path);
}
