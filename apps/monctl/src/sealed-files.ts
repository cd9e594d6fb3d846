import { createCipheriv, createDecipheriv, randomBytes, type ScryptOptions, scrypt } from "node:crypto";
import { existsSync } from "node:fs";
import { readdir, readFile, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { servicePeersFile } from "@mon/runtime/service-files";
import { MonctlError } from "./errors.ts";
import { readTextFile } from "./named-file.ts";
import type { NewFile } from "./pem-files.ts";

/**
 * The magic line and format version of an encrypted archive. The salt, the nonce, the ciphertext and the authentication tag follow
 * it. The tag also covers this line.
 */
const head = Buffer.from("mon sealed files 1\n");
const saltBytes = 16;
const nonceBytes = 12;
const tagBytes = 16;
const cipher = "aes-256-gcm";
const keyBytes = 32;
/** With these scrypt parameters, each guess at a passphrase costs 128 MiB and some tenths of a second. */
const cost: ScryptOptions = { N: 2 ** 17, r: 8, p: 1, maxmem: 256 * 1_024 * 1_024 };

const passphraseLengthMin = 12;
const fileBytesMax = 1_048_576;
const filesMax = 256;

/** One file in the JSON plaintext of an archive. */
interface SealedFile {
  readonly name: string;
  readonly isSecret: boolean;
  readonly base64: string;
}

/** Reads a passphrase from a file. @throws {MonctlError} MONCTL_USAGE if the file is unreadable or the passphrase too short */
export async function readPassphrase(file: string): Promise<string> {
  const passphrase = (await readTextFile("--passphrase-file", file)).trim();
  if (passphrase.length >= passphraseLengthMin) return passphrase;
  const reason = `expected a passphrase of at least ${passphraseLengthMin} characters in ${file}, got ${passphrase.length}`;
  throw new MonctlError("MONCTL_USAGE", reason);
}

/** Reads the files directly in a directory, and the service's peers file. @throws {MonctlError} if they are unreadable or too large */
export async function readFiles(directory: string): Promise<NewFile[]> {
  const files: NewFile[] = [];
  try {
    const entries = await readdir(directory, { withFileTypes: true });
    const paths = entries.flatMap((entry) => (entry.isDirectory() ? [] : join(directory, entry.name)));
    if (existsSync(join(directory, servicePeersFile))) paths.push(join(directory, servicePeersFile));
    for (const [name, path] of new Map(paths.map((each) => [basename(each), each]))) {
      const { size, mode } = await stat(path);
      if (size > fileBytesMax || files.length === filesMax)
        throw new Error(`${name} is beyond the limit of ${filesMax} files of ${fileBytesMax} bytes each`);
      files.push({ name, text: await readFile(path), isSecret: (mode & 0o007) === 0 });
    }
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new MonctlError("MONCTL_FAILURE", `cannot read the files in ${directory}: ${reason}`, { cause });
  }
  if (files.length > 0) return files;
  throw new MonctlError("MONCTL_NOT_FOUND", `there are no files in ${directory}`);
}

/** Encrypts files with a passphrase. */
export async function sealFiles(files: readonly NewFile[], passphrase: string): Promise<Uint8Array> {
  const content = files.map(({ name, text, isSecret }): SealedFile => {
    return { name, isSecret, base64: Buffer.from(text).toString("base64") };
  });
  const open = Buffer.concat([head, randomBytes(saltBytes + nonceBytes)]);
  const { key, nonce } = await keyOf(open, passphrase);
  const sealing = createCipheriv(cipher, key, nonce).setAAD(open);
  return Buffer.concat([
    open,
    sealing.update(JSON.stringify(content)),
    sealing.final(),
    sealing.getAuthTag(),
  ]);
}

/** Decrypts the output of {@link sealFiles}. @throws {RangeError} for another format, corruption, or a wrong passphrase */
export async function openSealedFiles(sealed: Uint8Array, passphrase: string): Promise<NewFile[]> {
  const bytes = Buffer.from(sealed);
  const openBytes = head.length + saltBytes + nonceBytes;
  if (!bytes.subarray(0, head.length).equals(head) || bytes.length < openBytes + tagBytes)
    throw new RangeError("not a backup of files of this version");
  const open = bytes.subarray(0, openBytes);
  const { key, nonce } = await keyOf(open, passphrase);
  const opening = createDecipheriv(cipher, key, nonce).setAAD(open).setAuthTag(bytes.subarray(-tagBytes));
  let text: Buffer;
  try {
    text = Buffer.concat([opening.update(bytes.subarray(openBytes, -tagBytes)), opening.final()]);
  } catch (cause) {
    throw new RangeError("the passphrase is wrong, or the file is damaged", { cause });
  }
  const content = JSON.parse(text.toString()) as SealedFile[];
  return content.map(({ name, isSecret, base64 }) => {
    if (name !== basename(name)) throw new RangeError(`expected the name of a file, got ${name}`);
    return { name, isSecret, text: Buffer.from(base64, "base64") };
  });
}

async function keyOf(open: Buffer, passphrase: string): Promise<{ key: Buffer; nonce: Buffer }> {
  const salt = open.subarray(head.length, head.length + saltBytes);
  const derive = promisify<string, Buffer, number, ScryptOptions, Buffer>(scrypt);
  return { key: await derive(passphrase, salt, keyBytes, cost), nonce: open.subarray(-nonceBytes) };
}
