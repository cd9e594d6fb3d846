import { fragmentFromSamples, type WriteFate } from "@mon/store";
import { expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { guardedWrite } from "../src/guarded-write.ts";

const clock = new VirtualClock(0);
const stored: WriteFate = { status: "stored", durability: "fsync", copies: 1 };
const fragment = fragmentFromSamples("web-1", 1_700_000_000_000, [
  { name: "up", labels: [], kind: 1, value: 1, flags: 0 },
]);

it("acknowledges what was written", async () => {
  const write = guardedWrite({ refusal: () => undefined, clock }, async () => [stored]);
  expect(await write([fragment])).toEqual([stored]);
});

it("R11: writes nothing while there is a reason not to acknowledge", async () => {
  const write = guardedWrite({ refusal: () => "this clock is off", clock }, () =>
    Promise.reject(new Error("written")),
  );
  expect(await write([fragment])).toEqual([
    { status: "retry", reason: "this clock is off", retryDelayMs: 1_000 },
  ]);
});

it("R11: does not acknowledge what was written when the process stood still meanwhile", async () => {
  let refusal: string | undefined;
  const write = guardedWrite({ refusal: () => refusal, clock }, async () => {
    refusal = "this broker stood still";
    return [stored];
  });
  expect(await write([fragment])).toMatchObject([{ status: "retry", reason: "this broker stood still" }]);
});

it.each([
  [200, "stored"],
  [5_000, "retry"],
])("R11: a write that meets a brief refusal of %i ms waits, and ends as %s", async (lengthMs, status) => {
  const endMs = clock.now() + lengthMs;
  const isRefusalBrief = (): boolean => clock.now() < endMs;
  const refusal = (): string | undefined => (isRefusalBrief() ? "this broker stood still" : undefined);
  const fates = guardedWrite({ refusal, isRefusalBrief, clock }, async () => [stored])([fragment]);
  await clock.advance(lengthMs);
  expect(await fates).toMatchObject([{ status }]);
});
