import { expect, it, vi } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { replicateChange } from "../src/requested-changes.ts";

it("says after three seconds that a change is not replicated", async () => {
  const clock = new VirtualClock();
  const acknowledged = vi.fn();
  const monitor = { commit: () => new Promise<boolean>(() => {}), owns: () => true };
  const replicating = replicateChange(monitor, "web", clock).then(acknowledged);
  await clock.advance(2_999);
  expect(acknowledged).not.toHaveBeenCalled();
  await clock.advance(1);
  await replicating;
  expect(acknowledged).toHaveBeenCalledWith("unreplicated");
});

it.each([
  [true, "applied"],
  [false, "unreplicated"],
])("a commit that returns %s leaves the change %s", async (isCommitted, outcome) => {
  const monitor = { commit: async () => isCommitted, owns: () => true };
  expect(await replicateChange(monitor, "web", new VirtualClock())).toBe(outcome);
});

it("does not acknowledge a change if the host moves while it is replicated", async () => {
  const committed = Promise.withResolvers<boolean>();
  let isOwner = true;
  const monitor = { commit: () => committed.promise, owns: () => isOwner };
  const outcome = replicateChange(monitor, "web", new VirtualClock());
  isOwner = false;
  committed.resolve(true);
  expect(await outcome).toBe("not owner");
});
