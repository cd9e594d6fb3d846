import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import type { Host } from "@mon/hostmgr/hosts";
import { HostState } from "@mon/proto";
import type { HostPeerService } from "@mon/proto/internal";
import type { Rejections } from "./fleet/rejections.ts";
import type { HostEvent, HostEventOutcome } from "./host-event.ts";
import { activityMessage, hostAnswer, outcomeMessage } from "./host-event-message.ts";
import { unpackEvents } from "./host-event-rows.ts";
import type { HostGuards } from "./host-guards.ts";
import { alarmMessage } from "./host-message.ts";
import { type SenderProgressDeps, viewMessages } from "./senders/sender-progress.ts";

/** Dependencies of {@link createHostPeerService}. */
export interface HostPeerServiceDeps {
  readonly nodeId: string;
  /** Applies an event at once, and resolves when it may be acknowledged. */
  readonly accept: (event: HostEvent) => Promise<HostEventOutcome>;
  readonly host: (key: string) => Host | undefined;
  /** Whether a host is alive; undefined when this broker cannot tell. */
  readonly look: (key: string, signal: AbortSignal) => Promise<boolean | undefined>;
  readonly guards: Pick<HostGuards, "ownAlarm" | "forceOwn">;
  readonly rejections: Pick<Rejections, "own">;
  readonly senderViewOf: SenderProgressDeps["viewOf"];
  readonly now: () => number;
}

/** Maximum number of events or keys in a message. */
const itemsMax = 1_000;
/** Timeout for checking a host on behalf of another broker, in milliseconds. */
const lookMs = 5_000;

/** `mon.v1.HostPeerService`. */
export function createHostPeerService(deps: HostPeerServiceDeps): ServiceImpl<typeof HostPeerService> {
  const { nodeId: brokerId, accept, host, look, guards, rejections, now } = deps;
  return {
    async tellOfHosts(request) {
      const events = unpackEvents(request, now() - Number(request.timeMs));
      assertCount("events", events);
      const outcomes = await Promise.all(
        events.map((event) => (event === undefined ? "refused" : accept(event))),
      );
      const unreplicated = outcomes.flatMap((outcome, index) => (outcome === "unreplicated" ? [index] : []));
      return { fates: outcomes.map(outcomeMessage), unreplicated };
    },

    askForHost({ key }) {
      const found = host(key);
      if (found === undefined) throw new ConnectError(`unknown host ${key}`, Code.NotFound);
      return hostAnswer(found, brokerId);
    },

    askForSigns({ keys, withStrips }) {
      assertCount("keys", keys);
      const known = keys.map(host).filter((each) => each !== undefined);
      return { hosts: known.map((each) => activityMessage(each, withStrips)) };
    },

    async lookAtHost({ key }, context) {
      const isAlive = await look(key, AbortSignal.any([context.signal, AbortSignal.timeout(lookMs)]));
      if (isAlive === undefined) return { state: HostState.UNSPECIFIED };
      return { state: isAlive ? HostState.HEALTHY : HostState.DOWN };
    },

    askForAlarm() {
      const { ownAlarm: alarm } = guards;
      return alarm === undefined ? {} : { alarm: alarmMessage(alarm) };
    },

    callDown() {
      const { alarm, hostsDown } = guards.forceOwn();
      return { hostsDown: BigInt(hostsDown), ...(alarm !== undefined && { alarm: alarmMessage(alarm) }) };
    },

    getSenderViews({ questions }) {
      assertCount("questions", questions);
      return { views: viewMessages(deps.senderViewOf, questions) };
    },

    listOwnRejections({ hostId, summarize }) {
      return { groups: rejections.own(hostId, summarize) };
    },
  };
}

function assertCount(what: string, { length }: readonly unknown[]): void {
  if (length > itemsMax)
    throw new ConnectError(`expected at most ${itemsMax} ${what}, got ${length}`, Code.InvalidArgument);
}
