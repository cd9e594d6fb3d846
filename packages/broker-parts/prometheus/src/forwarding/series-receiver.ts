import { setImmediate as nextTurn } from "node:timers/promises";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { fitsPattern } from "@mon/cluster";
import type { ForwardSeriesResponseSchema, SeriesExceptionSchema, SeriesSender } from "@mon/proto/internal";
import { LRUCache } from "lru-cache";
import { MalformedRequest } from "../proto-reader.ts";
import { RequestStorer, type RequestStorerDeps, type WriteSender } from "../request-storer.ts";
import { WriteResult } from "../write-result.ts";

export interface SeriesReceiverDeps extends RequestStorerDeps {
  /** Whether this broker can store what was forwarded under an epoch. If it cannot, the broker that has received the request may still be able to. */
  readonly isFit: (epoch: number) => boolean;
}

type Exception = MessageInitShape<typeof SeriesExceptionSchema>;

const connectionsMax = 65_536;
const forbiddenHostsMax = 16;

/** Returns a function that stores the parts of write requests that another broker has forwarded. */
export function createSeriesReceiver(
  deps: SeriesReceiverDeps,
): (
  parts: readonly Buffer[],
  senders: readonly SeriesSender[],
  epoch: number,
) => Promise<MessageInitShape<typeof ForwardSeriesResponseSchema>> {
  const storer = new RequestStorer(deps);
  const connections = new LRUCache<number, object>({
    maxSize: connectionsMax,
    sizeCalculation: () => 1,
    memoMethod: () => ({}),
  });
  const senderOf = (sent: SeriesSender, forwardedEpoch: number, forbidden: Set<string>): WriteSender => {
    const { address, fallbackHost, isReplica, hostPattern, name, hostIds, hasSeveralHosts } = sent;
    const connection = sent.connection === 0 ? undefined : connections.memo(sent.connection);
    const mayReportFor = (hostId: string): boolean => {
      const fits = fitsPattern(hostPattern, hostId);
      if (!fits && forbidden.size < forbiddenHostsMax) forbidden.add(hostId);
      return fits;
    };
    return {
      version: sent.isVersion2 ? 2 : 1,
      address,
      link: { name, connection, isScraper: true, hostIds, hasSeveralHosts },
      mayReportFor: hostPattern === "" ? undefined : mayReportFor,
      fallbackHost,
      isReplica,
      forwardedEpoch,
    };
  };
  const store = async (
    part: Buffer,
    sent: SeriesSender,
    epoch: number,
  ): Promise<[stored: number, Exception | undefined]> => {
    const result = new WriteResult();
    const forbidden = new Set<string>();
    try {
      await storer.storeAtOnce(part, senderOf(sent, epoch, forbidden), result);
    } catch (error) {
      if (error instanceof MalformedRequest) return declined;
      throw error;
    }
    if (result.refusal !== undefined && !deps.isFit(epoch)) return declined;
    return [result.samples.written, exceptionOf(result, forbidden)];
  };
  let lastTurn = Promise.resolve();
  return async (parts, senders, epoch) => {
    // Each message has its own turn of the event loop, so that a burst of them does not delay heartbeats.
    lastTurn = lastTurn.then(() => nextTurn());
    await lastTurn;
    const results = deps.isFit(epoch)
      ? await Promise.all(parts.map((part, index) => store(part, senders[index]!, epoch)))
      : parts.map(() => declined);
    return {
      samplesStored: results.map(([stored]) => stored),
      exceptions: results.flatMap(([, exception], index) =>
        exception === undefined ? [] : { ...exception, index },
      ),
    };
  };
}

const declined: [number, Exception] = [0, { isDeclined: true }];

function exceptionOf(
  { samples, histograms, staleHistograms, refusal }: WriteResult,
  forbidden: ReadonlySet<string>,
): Exception | undefined {
  const others =
    samples.rejected + histograms.rejected + histograms.written + staleHistograms + forbidden.size;
  if (others === 0 && refusal === undefined) return undefined;
  return {
    refusal: refusal ?? "",
    samples: { count: samples.rejected, examples: samples.examples },
    histograms: { count: histograms.rejected, examples: histograms.examples },
    histogramsStored: histograms.written,
    staleHistograms,
    forbiddenHosts: [...forbidden],
  };
}
