import { sleep } from "@mon/base/internal";
import { pino } from "pino";
import { expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { type Evaluated, GroupRunner } from "../src/group-runner.ts";

it("does not discard every result of a broker that loses contact during each evaluation", async () => {
  const clock = new VirtualClock();
  const discarded: boolean[] = [];
  const runner: GroupRunner<Evaluated> = new GroupRunner<Evaluated>({
    key: "slow",
    intervalMs: 10_000,
    revision: () => Math.floor(clock.now() / 12_000),
    create: () => ({
      restore: async () => {},
      async evaluate() {
        await sleep(clock, 17_000);
        discarded.push(runner.isOutdated);
      },
    }),
    isOwn: () => true,
    changed: () => {},
    clock,
    logger: pino({ enabled: false }),
  });
  runner.start();
  await clock.advance(90_000);
  expect(discarded).toEqual([true, true, false, false]);
});
