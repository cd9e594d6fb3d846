import { StoreError } from "@mon/store";
import { clockSkewMsMax, clockSkewOf, describeSkew, instantOfTime } from "./clock-skew.ts";
import type { ServerCommands } from "./server-commands.ts";
import type { Primary } from "./servers.ts";

/** Returns the earliest of the primaries' times. @throws {StoreError} as {@link timeOf} does */
export async function agreedTime(servers: ServerCommands, now: () => number): Promise<number> {
  return Math.min(
    ...(await Promise.all(servers.primaries().map((primary) => timeOf(servers, primary, now)))),
  );
}

/**
 * Returns a server's time, which is what expiry uses.
 *
 * @throws {StoreError} STORE_UNAVAILABLE if it differs too much from the local time. Either clock may be wrong, and one that is days ahead
 * would put all data past retention.
 */
async function timeOf(servers: ServerCommands, { name, tag }: Primary, now: () => number): Promise<number> {
  const askedAtMs = now();
  const [reply] = await servers.read(tag, [["TIME"]]);
  const serverMs = instantOfTime(reply as string[]);
  const skewMs = clockSkewOf(serverMs, askedAtMs, now());
  if (Math.abs(skewMs) <= clockSkewMsMax) return serverMs;
  throw new StoreError(
    "STORE_UNAVAILABLE",
    `redis at ${name} has a clock ${describeSkew(skewMs)} this one: nothing is cleaned until they agree within ${clockSkewMsMax / 1_000} s`,
  );
}
