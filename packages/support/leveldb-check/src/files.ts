import type { Buffer } from "node:buffer";

/** A file, open for reading. */
export interface OpenFile {
  readonly bytes: number;
  /** Reads exactly `bytes` bytes at a position. The caller may keep the result. @throws if the file is shorter */
  read(at: number, bytes: number): Promise<Buffer>;
  close(): Promise<void>;
}

/**
 * Read access to the directory of a LevelDB, provided by the caller. Files must not change meanwhile; tables, which LevelDB
 * never changes, may be added and removed.
 */
export interface LevelDbFiles {
  /** The directory's path, for error messages. */
  readonly path: string;
  names(): Promise<readonly string[]>;
  readFile(name: string): Promise<Buffer>;
  open(name: string): Promise<OpenFile>;
  /** Called after each verified piece of at most 256 KiB. It should yield to the event loop, at least every few calls. */
  turn(bytes: number): Promise<void>;
}

/** How many bytes are read and checked at once at most. */
export const turnBytes: number = 256 * 1024;

/** The name of a LevelDB's numbered file. */
export function fileName(number: number, extension: string): string {
  return `${String(number).padStart(6, "0")}.${extension}`;
}

/** The file name of a table, which ends in `.ldb` or `.sst`; undefined when it is missing. */
export function tableName(number: number, names: readonly string[]): string | undefined {
  return [fileName(number, "ldb"), fileName(number, "sst")].find((name) => names.includes(name));
}
