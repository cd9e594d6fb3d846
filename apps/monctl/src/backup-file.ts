import { randomUUID } from "node:crypto";
import { createReadStream } from "node:fs";
import { type FileHandle, open, readFile, rename, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { syncDirectory } from "@mon/base/node";
import { BackupError } from "@mon/store/backup";
import { MonctlError } from "./errors.ts";

/** The size of the chunks in which a backup file is read. */
const pieceBytes = 131_072;
/** A file above this size is assumed not to be a configuration file. */
const configurationBytesMax = 4_194_304;

/**
 * Writes a file atomically: the chunks go to a temporary file in the same directory, which is synced and then renamed. On any
 * error the temporary file is removed. Only its owner may read the file.
 *
 * @param consume - receives the chunks as they are written; the file is renamed only after it resolves
 * @throws {MonctlError} MONCTL_CONFLICT if `file` is a configuration file, MONCTL_FAILURE if it cannot be written. Errors of
 *   `pieces` and `consume` are rethrown.
 */
export async function writeWhole<T>(
  file: string,
  pieces: AsyncIterable<Uint8Array>,
  consume: (written: AsyncIterable<Uint8Array>) => Promise<T>,
): Promise<T> {
  await assertNoConfiguration(file);
  // The name is random, not the pid: in a container every run has the same pid, and a killed run leaves its file behind.
  const partial = `${file}.${randomUUID()}.partial`;
  const handle = await open(partial, "wx", 0o600).catch((cause: unknown) => {
    throw cannotWrite(file, cause);
  });
  try {
    const result = await writeAndSync(handle, file, pieces, consume);
    await rename(partial, file);
    await syncDirectory(dirname(file));
    return result;
  } catch (error) {
    await rm(partial, { force: true });
    throw error;
  }
}

/** Refuses to overwrite a configuration file: a small text file that is named like one, or has a line `key:` or `KEY=`. */
async function assertNoConfiguration(file: string): Promise<void> {
  const found = await stat(file).catch(() => undefined);
  if (found?.isFile() !== true || found.size > configurationBytesMax) return;
  const text = await readFile(file, "utf8").catch(() => "");
  if (text.includes("\0") || !(/\.(ya?ml|env)$/.test(file) || /^[A-Za-z][\w.]*(:\s|=)/m.test(text))) return;
  throw new MonctlError(
    "MONCTL_CONFLICT",
    `${file} looks like a configuration file, which is never replaced`,
    {
      hint: "choose another name",
    },
  );
}

async function writeAndSync<T>(
  handle: FileHandle,
  file: string,
  pieces: AsyncIterable<Uint8Array>,
  consume: (written: AsyncIterable<Uint8Array>) => Promise<T>,
): Promise<T> {
  const guarded = async (step: Promise<void>): Promise<void> => {
    await step.catch((cause: unknown) => {
      throw cannotWrite(file, cause);
    });
  };
  try {
    const result = await consume(
      (async function* () {
        for await (const piece of pieces) {
          // On a file handle, `writeFile` continues at the current position.
          await guarded(handle.writeFile(piece));
          yield piece;
        }
      })(),
    );
    await guarded(handle.sync());
    return result;
  } finally {
    await handle.close();
  }
}

/** @throws {MonctlError} MONCTL_CONFLICT if the path already exists */
export async function assertAbsent(file: string): Promise<void> {
  const found = await stat(file).catch(() => undefined);
  if (found !== undefined) throw alreadyExists(file);
}

export function alreadyExists(file: string): MonctlError {
  return new MonctlError("MONCTL_CONFLICT", `${file} already exists`, {
    hint: "choose another name, or replace it with --force",
  });
}

/** The size of a file, in bytes. @throws {MonctlError} MONCTL_NOT_FOUND, MONCTL_FAILURE */
export async function sizeOf(file: string): Promise<number> {
  const found = await stat(file).catch((cause: unknown) => {
    throw cannotRead(file, cause);
  });
  if (found.isDirectory()) throw new MonctlError("MONCTL_FAILURE", `${file} is a directory`);
  return found.size;
}

/** Reads a file in chunks. @throws {MonctlError} MONCTL_NOT_FOUND, MONCTL_FAILURE */
export async function* readPieces(file: string): AsyncGenerator<Uint8Array> {
  try {
    yield* createReadStream(file, { highWaterMark: pieceBytes });
  } catch (cause) {
    throw cannotRead(file, cause);
  }
}

/** Converts a `BackupError` to a {@link MonctlError} that names the file. Any other error is returned unchanged. */
export function backupError(error: unknown, file: string): unknown {
  if (!(error instanceof BackupError)) return error;
  return new MonctlError("MONCTL_FAILURE", `${file}: ${error.message}`, {
    hint:
      error.code === "STORE_VERSION_UNKNOWN"
        ? "use a newer version of monctl"
        : "the file is not a backup, or is truncated or corrupt: use another",
    cause: error,
    facts: { file, offset: error.offset },
  });
}

function cannotWrite(file: string, cause: unknown): MonctlError {
  return new MonctlError("MONCTL_FAILURE", `cannot write ${file}: ${reasonOf(cause)}`, { cause });
}

function cannotRead(file: string, cause: unknown): MonctlError {
  const isMissing = cause instanceof Error && "code" in cause && cause.code === "ENOENT";
  const code = isMissing ? "MONCTL_NOT_FOUND" : "MONCTL_FAILURE";
  return new MonctlError(code, `cannot read ${file}: ${reasonOf(cause)}`, { cause });
}

function reasonOf(cause: unknown): string {
  return cause instanceof Error ? cause.message : String(cause);
}
