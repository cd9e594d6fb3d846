import { Heartbeats } from "../../src/members/heartbeats.ts";

/**
 * Loaded before brokers: who is silent has been so for 288 s more, where the voters are planned. So a lost one is replaced after
 * 12 s, when it has been called down, and not after five minutes.
 */
const { get } = Object.getOwnPropertyDescriptor(Heartbeats.prototype, "silentSinceMs")!;

Object.defineProperty(Heartbeats.prototype, "silentSinceMs", {
  get(this: Heartbeats): ReadonlyMap<string, number> {
    const silent: ReadonlyMap<string, number> = get!.call(this);
    return new Map([...silent].map(([nodeId, sinceMs]) => [nodeId, sinceMs - 288_000]));
  },
});
