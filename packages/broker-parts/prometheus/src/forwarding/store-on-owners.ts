import { randomInt } from "node:crypto";
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { SenderLink } from "@mon/intake";
import type { SeriesException, SeriesSenderSchema } from "@mon/proto/internal";
import { buffers } from "../buffers.ts";
import { SeriesCursor } from "../ha/series-cursor.ts";
import { MalformedRequest } from "../proto-reader.ts";
import type { RequestStorer, WriteSender } from "../request-storer.ts";
import { WriteResult } from "../write-result.ts";
import { type Pieces, type ReaderOf, type SplitRequest, splitRequest } from "./split-request.ts";

/** What remote write needs to have the owners of its hosts read their series. */
export interface Forwarding {
  /** Returns how to route the next request. */
  route(): ReaderOf;
  /** Never rejects. @returns undefined if this broker must store the part itself */
  forward(
    nodeId: string,
    part: Pieces & { readonly sender: MessageInitShape<typeof SeriesSenderSchema> },
  ): Promise<
    | { readonly samplesStored: number; readonly exception: SeriesException | undefined }
    | { readonly overload: string }
    | undefined
  >;
  /** Records some hosts of a call. @returns its link, with these or other recent hosts of its sender */
  withHosts(link: SenderLink, hostIds: readonly string[], labels: ReadonlyMap<string, string>): SenderLink;
}

type Sender = WriteSender & { readonly hostPattern: string | undefined };

/** A smaller request takes less time to validate here than to forward. */
const requestBytesMin = 4_096;
const labelBytesMax = 256;
const connectionNumbers = new WeakMap<object, number>();

/**
 * Has each series of a request validated and stored by a broker that owns its host, so that no broker has to know the series of the whole
 * fleet. What an owner does not take is stored from here. That is safe even if the owner has stored it too, because writes are blind.
 *
 * @throws {MalformedRequest}
 */
export async function storeOnOwners(
  forwarding: Forwarding,
  storer: RequestStorer,
  bytes: Buffer,
  caller: Sender,
  result: WriteResult,
): Promise<void> {
  let split: SplitRequest;
  try {
    const readerOf = bytes.length < requestBytesMin ? () => "" : forwarding.route();
    split = splitRequest(bytes, caller.version, caller.fallbackHost, readerOf);
  } catch (error) {
    if (!(error instanceof MalformedRequest)) throw error;
    return await storer.store(bytes, caller, result);
  }
  const { shares, hostIds } = split;
  const sender = {
    ...caller,
    link: forwarding.withHosts(caller.link, hostIds, firstLabelsOf(bytes, caller)),
  };
  if (shares.size === (shares.has("") ? 1 : 0)) return await storer.store(bytes, sender, result);

  const message = senderMessage(sender);
  const storeShare = async ([nodeId, parts]: [string, readonly Pieces[]]): Promise<void> => {
    for (const part of parts) {
      const reply =
        nodeId === "" ? undefined : await forwarding.forward(nodeId, { ...part, sender: message });
      if (reply !== undefined && "overload" in reply) result.refusal ??= reply.overload;
      else if (reply === undefined || reply.exception?.isDeclined)
        await storePieces(storer, part, sender, result);
      else addReply(result, reply.samplesStored, reply.exception, sender);
      if (result.refusal !== undefined) return;
    }
  };
  // The caller reuses the request's memory when this ends, so all shares must have ended by then.
  const failure = (await Promise.allSettled(Array.from(shares, storeShare))).find(
    ({ status }) => status === "rejected",
  );
  if (failure?.status !== "rejected") return;
  // The error has an offset in a part. Reading the whole request finds that in the sender's bytes.
  if (failure.reason instanceof MalformedRequest) await storer.store(bytes, sender, new WriteResult());
  throw failure.reason;
}

async function storePieces(
  storer: RequestStorer,
  { pieces, bytes }: Pieces,
  sender: Sender,
  result: WriteResult,
): Promise<void> {
  const joined = buffers.take(bytes).subarray(0, bytes);
  let at = 0;
  for (const piece of pieces) at += piece.copy(joined, at);
  try {
    await storer.store(joined, sender, result);
  } finally {
    buffers.give(joined);
  }
}

function firstLabelsOf(bytes: Buffer, { version }: Sender): ReadonlyMap<string, string> {
  const cursor = new SeriesCursor(bytes, version);
  return new Map(cursor.nextSeries() ? cursor.decodeLabels(labelBytesMax) : []);
}

function senderMessage(sender: Sender): MessageInitShape<typeof SeriesSenderSchema> {
  const { version, address, fallbackHost, mayReportFor, isReplica } = sender;
  const { name, connection, hostIds = [], hasSeveralHosts = false } = sender.link;
  if (connection !== undefined && !connectionNumbers.has(connection))
    connectionNumbers.set(connection, randomInt(1, 2 ** 48));
  return {
    isVersion2: version === 2,
    address,
    fallbackHost,
    hostPattern: mayReportFor === undefined ? "" : sender.hostPattern!,
    isReplica,
    name,
    connection: connection === undefined ? 0 : connectionNumbers.get(connection)!,
    hostIds: [...hostIds],
    hasSeveralHosts,
  };
}

function addReply(
  result: WriteResult,
  samplesStored: number,
  exception: SeriesException | undefined,
  { mayReportFor }: Sender,
): void {
  const { samples, histograms } = exception ?? {};
  result.samples.add(samplesStored, samples?.count ?? 0, samples?.examples ?? []);
  if (exception === undefined) return;
  result.histograms.add(exception.histogramsStored, histograms?.count ?? 0, histograms?.examples ?? []);
  result.staleHistograms += exception.staleHistograms;
  if (exception.refusal !== "") result.refusal ??= exception.refusal;
  // Asking writes them to the audit log, with the sender's credential.
  for (const hostId of exception.forbiddenHosts) mayReportFor?.(hostId);
}
