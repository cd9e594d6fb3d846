import { firstFrom } from "../chunks/block-walk.ts";
import type { Generation } from "../head/generation.ts";
import { fileHeadBytes } from "../journal/journal-file.ts";
import { aligned, recordHeadAt, recordHeadBytes } from "../journal/journal-record.ts";
import type { Commit } from "./shared-storage.ts";

/** Returns the acknowledged commits of a generation that this process has written, as views of its buffers. */
export function commitsOf({ buffers, starts, tail }: Generation): Commit[] {
  const commits: Commit[] = [];
  for (let position = 0; position < (tail?.position ?? 0); position += commits.at(-1)!.bytes.length) {
    const buffer = firstFrom(starts, position + 1) - 1;
    const { bytes, view } = buffers[buffer]!;
    const start = position - starts[buffer]!;
    const record = start + (position === 0 ? fileHeadBytes : 0);
    const { length } = recordHeadAt(bytes, view, record, tail!.seed)!;
    commits.push({ position, bytes: bytes.subarray(start, aligned(record + recordHeadBytes + length)) });
  }
  return commits;
}
