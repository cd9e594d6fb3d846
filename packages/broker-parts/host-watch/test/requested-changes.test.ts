import { expect, it, vi } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { replicateChange } from "../src/requested-changes.ts";

it("acknowledges a change after three seconds if the cluster cannot commit it", async () => {
  const clock = new VirtualClock();
  const acknowledged = vi.fn();
  const monitor = { replicate: () => new Promise<void>(() => {}), owns: () => true };
  const replicating = replicateChange(monitor, "web", clock).then(acknowledged);
  await clock.advance(2_999);
  expect(acknowledged).not.toHaveBeenCalled();
  await clock.advance(1);
  await replicating;
  expect(acknowledged).toHaveBeenCalledWith("applied");
});

it("does not acknowledge a change if the host moves while it is replicated", async () => {
  const committed = Promise.withResolvers<void>();
  let isOwner = true;
  const monitor = { replicate: () => committed.promise, owns: () => isOwner };
  const outcome = replicateChange(monitor, "web", new VirtualClock());
  isOwner = false;
  committed.resolve();
  expect(await outcome).toBe("not owner");
});
