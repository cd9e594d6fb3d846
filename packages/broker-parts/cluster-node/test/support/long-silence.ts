import { Heartbeats } from "../../src/members/heartbeats.ts";

/**
 * Preloaded into brokers. It adds 288 s to each member's silence in voter planning, so that a lost voter is replaced after 12 s,
 * once it is marked down, instead of after five minutes.
 */
const { get } = Object.getOwnPropertyDescriptor(Heartbeats.prototype, "silentSinceMs")!;

Object.defineProperty(Heartbeats.prototype, "silentSinceMs", {
  get(this: Heartbeats): ReadonlyMap<string, number> {
    const silent: ReadonlyMap<string, number> = get!.call(this);
    return new Map([...silent].map(([nodeId, sinceMs]) => [nodeId, sinceMs - 288_000]));
  },
});
