import type { Clock } from "@mon/base/internal";
import { blockMs, type SeriesSelector } from "@mon/store";
import {
  allTime,
  type HostDivision,
  type HostShare,
  type RangeSelection,
  type ShareCopy,
} from "@mon/store/internal";
import { callWithin, valueIn } from "../call.ts";
import { mayBeIncomplete } from "../completeness.ts";
import { ReplicationError } from "../errors.ts";
import type { PeerReply } from "../peer.ts";
import type { ReplicaServer } from "../replica-server.ts";
import type { RingView } from "../ring-view.ts";
import { hullOf, planShares } from "./share-plan.ts";
import {
  periodBounds,
  type Survey,
  type SurveyedStore,
  type SurveyPeer,
  type SurveyRequest,
  surveyedHostsMax,
  surveyStore,
} from "./survey.ts";

export interface CopySharesDeps {
  readonly nodeId: string;
  readonly store: SurveyedStore;
  /** See {@link Survey.storeMark}. */
  readonly storeMark: () => string;
  readonly book: RingView;
  readonly server: ReplicaServer;
  /** Returns another member. */
  readonly peers: (nodeId: string) => SurveyPeer;
  readonly clock: Clock;
  /** Called when a member has not replied in time. */
  readonly timedOut?: ((nodeId: string) => void) | undefined;
  /** Returns the start of the retention period. Members trim older partitions at different times. */
  readonly keptFromMs: () => number;
  /** The limit on the memory of queries. A selection with too many hosts for it is not divided. */
  readonly queryBytesMax?: number | undefined;
  /** Yields to the event loop for the query with this signal. */
  readonly nextQueryTurn: (signal: AbortSignal) => Promise<void>;
}

/** A division for reading samples. */
export interface CopyDivision extends HostDivision {
  /** Asks the members whether their stores have stayed open since the copies were compared, and so have lost nothing. */
  isCurrent(): Promise<boolean>;
}

/** The times that a `Date` can hold, in milliseconds to either side of the epoch. */
const instantMsMax = 8.64e15;

/** Divides queries among brokers with stores of their own, so that each host is read from one complete copy. */
export class CopyShares implements SurveyPeer {
  readonly #deps: CopySharesDeps;
  readonly #timeoutMs: number;

  /** @param timeoutMs - how long to wait for a survey; it must be shorter than `PartitionHandoffOptions.graceMs` */
  constructor(deps: CopySharesDeps, timeoutMs = 5_000) {
    this.#deps = deps;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Surveys all members, and assigns the selected hosts to them. The shares have every sample that was acknowledged before the call.
   *
   * @returns undefined if the caller has to read the union of all copies, which also names what is missing
   */
  plan(wanted: readonly RangeSelection[], signal: AbortSignal): Promise<HostShare[] | undefined> {
    return this.#plan(wanted, signal, false);
  }

  /**
   * Names one member for each selected host of which that member has a complete copy, so that a list or a scan need not read all copies.
   *
   * @returns undefined if all copies have to be read
   */
  async divide({
    matchers = [],
    range = allTime,
    signal = new AbortController().signal,
  }: SeriesSelector): Promise<CopyDivision | undefined> {
    const { epoch } = this.#deps.book;
    const shares = await this.#plan([{ matchers, range }], signal, true);
    if (shares === undefined) return undefined;
    const isComplete = ({ copy }: HostShare): boolean => copy!.differing === undefined;
    const complete = shares.filter(isComplete);
    const request = { epoch, selections: [], boundsMs: [0, 1], signal };
    const hasSameStore = ({ nodeId, copy }: HostShare): Promise<boolean> =>
      this.#surveyOf(nodeId, request).then(
        (survey) => survey?.storeMark === copy!.storeMark,
        () => false,
      );
    return {
      epoch,
      byMember: new Map(complete.map(({ nodeId, hostIds }) => [nodeId, hostIds])),
      differing: shares.flatMap((share) => (isComplete(share) ? [] : share.hostIds)),
      isCurrent: async () => (await Promise.all(complete.map(hasSameStore))).every(Boolean),
    };
  }

  async #surveyOf(id: string, request: SurveyRequest): Promise<Survey | undefined> {
    const { nodeId, book, clock, peers, timedOut } = this.#deps;
    const call = (): ReturnType<SurveyPeer["survey"]> => (id === nodeId ? this : peers(id)).survey(request);
    return valueIn(await callWithin(clock, this.#timeoutMs, call, () => timedOut?.(id)), book);
  }

  async #plan(
    wanted: readonly RangeSelection[],
    signal: AbortSignal,
    separatesLinked: boolean,
  ): Promise<HostShare[] | undefined> {
    const { nodeId, book, keptFromMs, nextQueryTurn } = this.#deps;
    const { epoch, topology } = book;
    const firstMs = Math.ceil(Math.max(keptFromMs(), -instantMsMax));
    const selections = wanted
      .map(({ matchers, range: { startMs, endMs } }) => ({
        matchers,
        range: { startMs: Math.max(startMs, firstMs), endMs: Math.min(endMs, instantMsMax) },
      }))
      .filter(({ range }) => range.startMs <= range.endMs);
    if (selections.length === 0) return undefined;
    const range = selections.map((one) => one.range).reduce((a, b) => hullOf(a, b));
    if (!topology.hasLastingOwners(range)) return undefined;

    const boundsMs = periodBounds(range).map((boundMs) => Math.max(boundMs, firstMs));
    const request = { epoch, selections, boundsMs, signal };
    const holders = topology.allHolders();
    const { nodeIds } = holders;
    const surveys = new Map<string, Survey>();
    const replies = await Promise.allSettled(
      nodeIds.map(async (id) => {
        const survey = await this.#surveyOf(id, request);
        if (survey !== undefined) surveys.set(id, survey);
      }),
    );
    signal.throwIfAborted();
    const absent = nodeIds.filter((_, index) => replies[index]!.status === "rejected");
    if (
      book.epoch !== epoch ||
      mayBeIncomplete(holders, absent) ||
      surveys.size + absent.length < nodeIds.length
    )
      return undefined;
    return await planShares({
      nodeId,
      topology,
      range,
      boundsMs,
      surveys,
      separatesLinked,
      breathe: () => nextQueryTurn(signal),
    });
  }

  survey(request: SurveyRequest): Promise<PeerReply<Survey | undefined>> {
    const { server, store, storeMark, book, queryBytesMax = Number.POSITIVE_INFINITY } = this.#deps;
    const { epoch, boundsMs } = request;
    return server.answer(epoch, async () => {
      const mark = storeMark();
      const hostsMax = surveyedHostsMax(queryBytesMax, book.topology.allHolders().nodeIds.length);
      const survey = await surveyStore(store, request, hostsMax);
      // This comes second, because the survey may have found damage, and the epoch may have changed meanwhile.
      const losses = await server.losses({ epoch });
      const isIntact =
        losses.status === "ok" &&
        losses.value.every(
          ({ startMs, endMs }) => endMs < boundsMs[0]! - blockMs || startMs >= boundsMs.at(-1)!,
        );
      return isIntact && mark === storeMark() ? survey && { ...survey, storeMark: mark } : undefined;
    });
  }

  /**
   * Checks that the local store still has all that it had at the survey. Call it after a share has been read.
   *
   * @throws {ReplicationError} if the result has to be discarded
   */
  assertCurrent({ epoch, storeMark }: ShareCopy): void {
    const { book } = this.#deps;
    if (book.epoch !== epoch || !book.isInStep)
      throw new ReplicationError("REPLICATION_WRONG_EPOCH", `epoch ${epoch} has ended during the query`);
    if (storeMark !== "" && storeMark !== this.#deps.storeMark())
      throw new ReplicationError("REPLICATION_PEER_UNAVAILABLE", "the store was reopened during the query");
  }
}
