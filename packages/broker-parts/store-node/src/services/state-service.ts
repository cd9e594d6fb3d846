import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import { InvalidInputError, isInvalidDocument } from "@mon/base/internal";
import type { AdminService, RestoreStateRequest } from "@mon/proto";
import { ConcurrencyLimiter, connectionKey } from "@mon/rpc";
import type { Logger } from "@mon/runtime";
import type { BackupDocument } from "../backups/backup-documents.ts";

/** A document is part of a backup's header, which cannot be larger than this. */
const documentBytesMax = 65 * 2 ** 20;

/** `RestoreState` of `mon.v1.AdminService`. */
export function createStateService(
  documents: () => readonly BackupDocument[],
  logger: Logger,
): Pick<ServiceImpl<typeof AdminService>, "restoreState"> {
  const restores = new ConcurrencyLimiter(1, "restore");
  return {
    async restoreState(requests, { values }) {
      const leave = restores.enter();
      try {
        const { name, dryRun, saved } = await readRequests(requests);
        const document = documents().find((each) => each.name === name);
        if (document === undefined) {
          const names = documents()
            .map((each) => each.name)
            .join(", ");
          throw new InvalidInputError(`expected name to be one of ${names}, got "${name.slice(0, 64)}"`);
        }
        const warnings: string[] = [];
        const { caller } = values.get(connectionKey);
        if (name === "tokens") caller?.assertMayCreateTokens();
        const author = caller?.displayName ?? "anonymous";
        const added = await document.restore(saved, {
          dryRun,
          withTokens: true,
          author,
          warn: (text) => warnings.push(text),
        });
        if (!dryRun) logger.info({ document: name, added, warnings }, "restored state from a backup");
        return { added, warnings };
      } catch (error) {
        const isInvalid = error instanceof SyntaxError || isInvalidDocument(error);
        throw isInvalid ? ConnectError.from(error, Code.InvalidArgument) : error;
      } finally {
        leave();
      }
    },
  };
}

async function readRequests(requests: AsyncIterable<RestoreStateRequest>) {
  let first: RestoreStateRequest | undefined;
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const request of requests) {
    first ??= request;
    bytes += request.chunk.length;
    if (bytes > documentBytesMax)
      throw new InvalidInputError(`the document has more than ${documentBytesMax} bytes`);
    if (request.chunk.length > 0) chunks.push(request.chunk);
  }
  return { name: first?.name ?? "", dryRun: first?.dryRun ?? false, saved: Buffer.concat(chunks).toString() };
}
