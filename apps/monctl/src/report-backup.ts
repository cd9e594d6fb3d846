import { dirname } from "node:path";
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { BackupProgress, RestoreRequestSchema, RestoreResponse } from "@mon/proto";
import { type BackupSummary, type ReadBackupOptions, verifyBackup } from "@mon/store/backup";
import type { BackupCounts, BackupHeader } from "@mon/store/internal";
import { type Excerpt, encodeRecords, excerptRecords, readRecords } from "@mon/store/internal";
import { backupError } from "./backup-file.ts";
import { fileAt, storageAt } from "./backup-location.ts";
import { type Broker, eachMessageWithin, sendWithin } from "./broker.ts";
import type { Context } from "./context.ts";
import { formatBytes } from "./units.ts";

/** The default time for a broker to store what it was sent. The buffers between both can hold many millions of compressed samples. */
const restoreTimeoutMs = 600_000;
const chunkBytes = 131_072;

type RestoreOptions = Omit<MessageInitShape<typeof RestoreRequestSchema>, "chunk" | "$typeName">;

/** Backs up a broker's reports to a file, replacing any existing one. @throws {MonctlError} and leaves the file unchanged */
export async function saveReports(context: Context, broker: Broker, file: string): Promise<BackupSummary> {
  const { settings, output, stop } = context;
  const pieces = async function* (): AsyncGenerator<Uint8Array> {
    const messages = eachMessageWithin(settings.timeoutMs, (silence) =>
      broker.admin.backup({ versionMax: 2 }, { signal: AbortSignal.any([silence, stop]) }),
    );
    for await (const { chunk, progress } of messages) {
      if (progress !== undefined) output.progress(progressText(progress), context.now());
      yield chunk;
    }
  };
  return await checked(context, file, () => fileAt(context, file).write(pieces(), verifyBackup));
}

/** Verifies a whole backup file. @throws {MonctlError} with the byte offset if it is not a backup, or is corrupt */
export async function checkReports(context: Context, file: string): Promise<BackupSummary> {
  const size = await fileAt(context, file).size();
  return await checked(context, file, () => verifyBackup(...openBackup(context, "checked", file, size)));
}

/**
 * Restores a backup into the broker's store, or into those of its cluster. Call {@link checkReports} first, so that nothing is stored
 * from a corrupt file.
 *
 * @throws {MonctlError}
 */
export async function restoreReports(
  context: Context,
  file: string,
  { bytes, parts }: BackupSummary,
  options: RestoreOptions,
): Promise<RestoreResponse> {
  const open = () => openBackup(context, "sent", file, bytes);
  // A broker cannot read the parts of an incremental backup, so they are joined here.
  return await send(
    context,
    parts === undefined ? open()[0] : encodeRecords(readRecords(...open()), {}),
    options,
  );
}

/** Like {@link restoreReports}, for some of the samples. It also returns the counts of those. */
export async function restoreExcerpt(
  context: Context,
  file: string,
  { bytes }: BackupSummary,
  excerpt: Excerpt,
  options: RestoreOptions,
): Promise<{ response: RestoreResponse; sent: BackupCounts }> {
  let sent: BackupCounts;
  const pieces = async function* (): AsyncGenerator<Uint8Array> {
    const records = excerptRecords(readRecords(...openBackup(context, "read", file, bytes)), excerpt);
    sent = yield* encodeRecords(records, {});
  };
  const response = await send(context, pieces(), options);
  return { response, sent: sent! };
}

/** Runs a dry run of a backup without content, whose response has the broker's retention. */
export function restoreNothing(
  context: Context,
  { documents: _, ...header }: BackupHeader,
): Promise<RestoreResponse> {
  const records = async function* () {
    yield { kind: "header", header } as const;
    yield { kind: "end", losses: undefined } as const;
  };
  return send(context, encodeRecords(records(), {}), { dryRun: true, samplesOnly: true });
}

async function send(
  context: Context,
  pieces: AsyncIterable<Uint8Array>,
  options: RestoreOptions,
): Promise<RestoreResponse> {
  const broker = await context.broker();
  const { settings, output, now, stop } = context;
  let sentAtMs: number | undefined;
  const requests = async function* (): AsyncGenerator<MessageInitShape<typeof RestoreRequestSchema>> {
    for await (const piece of pieces)
      for (let at = 0; at < piece.length; at += chunkBytes)
        yield { ...options, chunk: piece.subarray(at, at + chunkBytes) };
    sentAtMs = now();
  };
  using _timer = setInterval(() => {
    if (sentAtMs === undefined) return;
    const seconds = Math.round((now() - sentAtMs) / 1_000);
    output.progress(`sent the whole file ${seconds}s ago; waiting for the broker to finish it`, now());
  }, 1_000);
  return await sendWithin(
    settings.timeoutChosen ? settings.timeoutMs : restoreTimeoutMs,
    requests(),
    (messages, silence) => broker.admin.restore(messages, { signal: AbortSignal.any([silence, stop]) }),
  ).finally(() => output.endProgress());
}

/** Runs an operation on a backup, and adds the file name to its errors. */
async function checked<T>({ output }: Context, file: string, run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    throw backupError(error, file);
  } finally {
    output.endProgress();
  }
}

/** Returns the bytes of a backup, and the way to its parts. Reading either shows the progress. */
function openBackup(
  context: Context,
  done: string,
  file: string,
  size: number,
): [AsyncIterable<Uint8Array>, ReadBackupOptions] {
  const { output, now, stop } = context;
  let bytes = 0;
  const read = async function* (path: string): AsyncGenerator<Uint8Array> {
    for await (const piece of fileAt(context, path).read()) {
      stop.throwIfAborted();
      bytes += piece.length;
      output.progress(
        `${done} ${formatBytes(bytes)}${bytes > size ? "" : ` of ${formatBytes(size)}`}`,
        now(),
      );
      yield piece;
    }
  };
  let names: ReadonlySet<string> | undefined;
  const readPart: ReadBackupOptions["readPart"] = async (name) => {
    const folder = storageAt(context, dirname(file));
    names ??= new Set((await folder.list()).map((one) => one.name));
    return names.has(name) ? read(folder.pathOf(name)) : undefined;
  };
  return [read(file), { readPart }];
}

function progressText({ bytes, partitions, fragments }: BackupProgress): string {
  return `written ${formatBytes(Number(bytes))}: ${fragments} reports in ${partitions} partitions`;
}
