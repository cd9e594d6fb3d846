import type { MessageInitShape } from "@bufbuild/protobuf";
import type { BackupProgress, RestoreRequestSchema, RestoreResponse } from "@mon/proto";
import { type BackupSummary, verifyBackup } from "@mon/store/backup";
import { backupError } from "./backup-file.ts";
import { fileAt } from "./backup-location.ts";
import { type Broker, eachMessageWithin, sendWithin } from "./broker.ts";
import type { Context } from "./context.ts";
import { formatBytes } from "./units.ts";

/** Backs up a broker's reports to a file, replacing any existing one. @throws {MonctlError} and leaves the file unchanged */
export async function saveReports(context: Context, broker: Broker, file: string): Promise<BackupSummary> {
  const { settings, output, stop } = context;
  const pieces = async function* (): AsyncGenerator<Uint8Array> {
    const messages = eachMessageWithin(settings.timeoutMs, (silence) =>
      broker.admin.backup({}, { signal: AbortSignal.any([silence, stop]) }),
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
  return await checked(context, file, () => verifyBackup(withProgress(context, "checked", file, size)));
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
  options: { readonly dryRun: boolean; readonly withTokens?: boolean },
): Promise<RestoreResponse> {
  const size = await fileAt(context, file).size();
  const broker = await context.broker();
  const { settings, output, stop } = context;
  const requests = async function* (): AsyncGenerator<MessageInitShape<typeof RestoreRequestSchema>> {
    for await (const chunk of withProgress(context, "sent", file, size)) yield { ...options, chunk };
  };
  return await sendWithin(settings.timeoutMs, requests(), (messages, silence) =>
    broker.admin.restore(messages, { signal: AbortSignal.any([silence, stop]) }),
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

async function* withProgress(
  { output, now, stop, env }: Context,
  done: string,
  file: string,
  size: number,
): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const piece of fileAt({ env, stop }, file).read()) {
    stop.throwIfAborted();
    bytes += piece.length;
    output.progress(`${done} ${formatBytes(bytes)} of ${formatBytes(size)}`, now());
    yield piece;
  }
}

function progressText({ bytes, partitions, fragments }: BackupProgress): string {
  return `written ${formatBytes(Number(bytes))}: ${fragments} reports in ${partitions} partitions`;
}
