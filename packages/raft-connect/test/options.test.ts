import { systemClock } from "@mon/raft";
import { describe, expect, it } from "vitest";
import { ConnectTransport, type ConnectTransportOptions } from "../src/index.ts";
import { defaults, resolveOptions } from "../src/options.ts";

const deps = { addressOf: () => undefined, clock: systemClock, random: { next: () => 0 } };

describe("options", () => {
  it("are refused if they are unknown or misplaced", () => {
    expect(() => new ConnectTransport(deps, { pingMs: 1 } as never)).toThrow("has no option pingMs");
    expect(() => new ConnectTransport({ ...deps, linkIdleMs: 1 } as never)).toThrow("move it to the second");
  });

  it("have defaults that are in range", () => {
    expect(resolveOptions()).toEqual(defaults);
  });

  it.each<[ConnectTransportOptions, string]>([
    [{ pingIntervalMs: 0 }, "expected pingIntervalMs to be an integer from 1 to 2147483647, got 0"],
    [{ maxQueuedMessages: 1.5 }, "expected maxQueuedMessages to be an integer from 1 to 1000000, got 1.5"],
    [{ backoffMinMs: 5_000 }, "expected backoffMinMs of at most backoffMaxMs (1000), got 5000"],
    [
      { maxMessageBytes: 32_000_000 },
      "expected maxMessageBytes of at most maxQueuedBytes (16777216), got 32000000",
    ],
  ])("out of range are named: %o", (options, message) => {
    expect(() => resolveOptions(options)).toThrow(new RangeError(message));
  });
});
