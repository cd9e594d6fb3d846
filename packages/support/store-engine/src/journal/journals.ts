import type { Durability } from "@mon/store";

/** The bytes of one generation of the journal. */
export interface JournalFile {
  /** Names the file in messages. */
  readonly path: string;
  /** Whether records can be added to what an earlier opening wrote. */
  readonly canContinue: boolean;
  /** Whether the commit that has just failed may be made again, with the same arguments. A failed sync of a disk must never be. */
  readonly canRepeat?: boolean;
  /** Returns the whole content. Bytes that were lost are zeros. */
  read(): Promise<Uint8Array>;
  /** Writes bytes at a position, which follows the last record; they are durable when it resolves. */
  commit(bytes: Uint8Array, position: number): Promise<void>;
  /** Makes durable what is in the file, also what an earlier process wrote. */
  sync(): Promise<void>;
}

/** Keeps the high-water marks, apart from the logs whose losses they reveal. */
export interface MarkFile {
  /** Returns no bytes until the first mark is written. */
  read(): Promise<Uint8Array>;
  /** Replaces the content with bytes of the same length. They need not be durable before {@link sync}. */
  write(bytes: Uint8Array): Promise<void>;
  sync(): Promise<void>;
}

/** The files of a store's journal. */
export interface Journals {
  /** What a commit achieves. */
  readonly durability: Durability;
  /** The files that were found on opening, and those acquired since. */
  readonly all: readonly JournalFile[];
  readonly marks: MarkFile;
  /** Returns a file to be written from its start. It may have leftovers of an earlier use. A shared store gives it a name. */
  acquire(name?: string): Promise<JournalFile>;
  /** Returns a file whose content is not needed any more. */
  release(file: JournalFile): void;
  /** Frees the space of the files that are not in use. */
  shrink(): Promise<void>;
  close(): Promise<void>;
}
