import { createReadStream, createWriteStream } from "node:fs";
import { mkdtemp, open, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { TextDecoder } from "node:util";
import { decompress, isZstd } from "@mon/base/node";
import { MalformedInput } from "@mon/prometheus/formats";
import type { Context } from "../context.ts";
import { MonctlError } from "../errors.ts";

/** A file that can be read more than once. */
export interface InputFile {
  /** The name to show in messages. */
  readonly name: string;
  readonly path: string;
  /** The file's size and modification time; undefined for a temporary copy of a stream. */
  readonly version: string | undefined;
}

const chunkSize = 262_144;
const signatures = {
  gzip: Buffer.of(0x1f, 0x8b),
  utf8: Buffer.of(0xef, 0xbb, 0xbf),
  zip: Buffer.from("PK\x03\x04"),
  xls: Buffer.of(0xd0, 0xcf, 0x11, 0xe0),
} as const;

/** The temporary copies of an import's streams. Disposal removes them. */
export class TemporaryCopies implements AsyncDisposable {
  #folder: string | undefined;
  #count = 0;

  async newPath(): Promise<string> {
    this.#folder ??= await mkdtemp(join(tmpdir(), "monctl-import-"));
    return join(this.#folder, `input-${++this.#count}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#folder !== undefined) await rm(this.#folder, { recursive: true, force: true });
  }
}

/**
 * Opens a file by its name on the command line. Standard input (`-`) and pipes are copied to a temporary file, because an import reads
 * all of its input before it stores any.
 *
 * @throws {MonctlError} MONCTL_USAGE
 */
export async function openInput(
  context: Pick<Context, "stdin" | "stop">,
  name: string,
  copies: TemporaryCopies,
): Promise<InputFile> {
  try {
    const found = name === "-" ? undefined : await stat(name);
    if (found?.isFile() === true)
      return { name, path: resolve(name), version: `${found.size} ${found.mtimeMs}` };
    if (found?.isDirectory() === true)
      throw new Error("it is a directory; vmctl imports a snapshot of Prometheus");
    const path = await copies.newPath();
    await pipeline(name === "-" ? context.stdin : createReadStream(name), createWriteStream(path), {
      signal: context.stop,
    });
    return { name: name === "-" ? "standard input" : name, path, version: undefined };
  } catch (cause) {
    const hint = name.includes("://") ? { hint: "a server is imported with --from" } : {};
    const problem = name.includes("://")
      ? "expected a file, got a URL"
      : `cannot read ${name}: ${(cause as Error).message}`;
    throw new MonctlError("MONCTL_USAGE", problem, { cause, ...hint });
  }
}

/** The end of every error about the encoding of an imported file. */
export const encodingRemedy =
  "the file probably has another encoding: name it with --encoding, such as utf-16le, utf-16be, gbk or windows-1252, or save the file as UTF-8";

/**
 * Yields the content of a file as UTF-8. Compression is recognised by the first bytes. Without an encoding the bytes pass
 * unchanged, and the reader of the format validates them, so that its error names the line.
 *
 * @param encoding - the value of `--encoding`; it does not apply to a file with the byte order mark of UTF-8
 * @throws {MalformedInput}
 */
export async function* contentOf(
  file: InputFile,
  encoding: string | undefined,
  signal: AbortSignal,
): AsyncGenerator<Buffer, void, void> {
  let decoder: TextDecoder | undefined;
  let isFirst = true;
  for await (const chunk of decompressed(file, signal)) {
    if (isFirst && (beginsWith(chunk, signatures.zip) || beginsWith(chunk, signatures.xls)))
      throw new MalformedInput(
        "it is a workbook or a ZIP archive: save the sheet as CSV, or unpack the archive",
      );
    if (isFirst && encoding !== undefined && !beginsWith(chunk, signatures.utf8))
      decoder = new TextDecoder(encoding, { fatal: true });
    const text = decoder === undefined ? chunk : decode(decoder, chunk);
    // UTF-16 can be valid UTF-8 with NULs. Only the start is checked, because the value of a label may have a NUL.
    if (isFirst && text.subarray(0, 1_024).includes(0))
      throw new MalformedInput(
        `expected JSON lines, Prometheus text or CSV, got NUL bytes; ${encodingRemedy}`,
      );
    isFirst = false;
    yield text;
  }
  if (decoder !== undefined) yield decode(decoder, undefined);
}

/** Converts a chunk to UTF-8. @param chunk - undefined at the end of the file */
function decode(decoder: TextDecoder, chunk: Buffer | undefined): Buffer {
  try {
    return Buffer.from(decoder.decode(chunk, { stream: chunk !== undefined }));
  } catch {
    throw new MalformedInput(`it is not valid ${decoder.encoding}; ${encodingRemedy}`);
  }
}

async function* decompressed({ path }: InputFile, signal: AbortSignal): AsyncGenerator<Buffer, void, void> {
  await using handle = await open(path);
  const { buffer: head } = await handle.read(Buffer.alloc(4), 0, 4, 0);
  const compression = isZstd(head) ? "zstd" : beginsWith(head, signatures.gzip) ? "gzip" : undefined;
  const stream = handle.createReadStream({ start: 0, highWaterMark: chunkSize, autoClose: false, signal });
  if (compression === undefined) return yield* stream;
  try {
    yield* decompress(compression, stream, { chunkSize });
  } catch (error) {
    signal.throwIfAborted();
    const { code, message } = error as NodeJS.ErrnoException;
    throw new MalformedInput(
      code === "ZSTD_error_frameParameter_windowTooLarge"
        ? "it was compressed with a window above 128 MiB: decompress it first, with zstd -d --long=31"
        : `its ${compression} compression is damaged or cut off: ${message}`,
    );
  }
}

function beginsWith(bytes: Buffer, signature: Buffer): boolean {
  return signature.equals(bytes.subarray(0, signature.length));
}
