/** A file in a {@link BackupStorage}. */
export interface StoredFile {
  readonly name: string;
  readonly bytes: number;
}

/** Options of {@link BackupStorage.write}. */
export interface WriteOptions {
  /** Reads the written bytes to their end. If it rejects, the file is discarded. */
  readonly check?: (written: AsyncIterable<Uint8Array>) => Promise<void>;
  /** Whether the file has at most 78 GiB. An upload then takes less memory. */
  readonly isSmall?: boolean;
}

/** A flat folder of backup files. Its methods reject with an error that names the path or the server. */
export interface BackupStorage {
  /** Returns the path or the URL of a file, for messages. */
  pathOf(name: string): string;
  /** Lists the files in no particular order. A folder that does not exist yet has none. */
  list(): Promise<StoredFile[]>;
  read(name: string): AsyncIterable<Uint8Array>;
  /** Creates or replaces a file atomically. If the write fails, what it has written so far is removed where possible. */
  write(
    name: string,
    pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    options?: WriteOptions,
  ): Promise<void>;
  /** Deletes a file, if it exists. */
  remove(name: string): Promise<void>;
  /** Frees the space of interrupted writes. `isOwn` selects them by file name, because others may be writing to the folder. */
  removeUnfinished(isOwn: (name: string) => boolean): Promise<void>;
}
