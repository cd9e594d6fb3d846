import { readFile } from "node:fs/promises";
import { EncodingError, pemOf, textOf } from "@mon/config-file/internal";
import { MonctlError } from "./errors.ts";

/**
 * Reads a text file that an option names.
 *
 * @param field - the name to use in errors, for example `--token-file`
 * @throws {MonctlError} MONCTL_USAGE when it cannot be read, or is not UTF-8
 */
export async function readTextFile(field: string, file: string): Promise<string> {
  return decoded(field, file, await readBytes(field, file), textOf);
}

/** Reads a PEM file of certificates or a key. It throws the same errors as {@link readTextFile}. */
export async function readPemFile(field: string, file: string): Promise<Buffer> {
  return decoded(field, file, await readBytes(field, file), pemOf);
}

async function readBytes(field: string, file: string): Promise<Buffer> {
  return await readFile(file).catch((cause: unknown) => {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new MonctlError("MONCTL_USAGE", `cannot read the file of ${field}: ${reason}`, {
      cause,
    });
  });
}

function decoded<T>(field: string, file: string, bytes: Buffer, decode: (bytes: Buffer) => T): T {
  try {
    return decode(bytes);
  } catch (cause) {
    if (!(cause instanceof EncodingError)) throw cause;
    const { found, hint } = cause;
    const name = field === file ? file : `${field}, ${file}`;
    throw new MonctlError("MONCTL_USAGE", `${name}: expected UTF-8, got ${found}`, { hint, cause });
  }
}
