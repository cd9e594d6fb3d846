import { expect, it, onTestFinished, vi } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { pollingSource, TargetDiscovery, type TargetGroup, type TargetSource } from "../../src/targets.ts";

function group(id: string, ...ports: number[]): TargetGroup {
  return { id, labels: {}, targets: ports.map((port) => ({ __address__: `127.0.0.1:${port}` })) };
}

function start(run = vi.fn<TargetSource["run"]>(async () => {}), clock = new VirtualClock(1_000)) {
  const onChange = vi.fn();
  const discovery = new TargetDiscovery({ run }, { clock, onChange, targetsMax: 3 });
  discovery.start();
  onTestFinished(() => discovery.stop());
  return { discovery, clock, onChange, sink: run.mock.calls[0]![0] };
}

it("keeps the last targets while the source fails, or has too many", async () => {
  const { discovery, sink, clock } = start();
  expect(discovery.status.state).toBe("pending");
  sink.update([group("a", 1, 2)]);
  await clock.advance(500);
  sink.fail("refused");
  expect(discovery.status).toEqual({
    state: "failing",
    error: "refused",
    targetCount: 2,
    updatedAtMs: 1_000,
  });
  sink.update([group("a", 1, 2, 3, 4)]);
  expect(discovery.status.error).toBe("the source has 4 targets, more than the limit of 3");
  expect(discovery.groups).toEqual([group("a", 1, 2)]);
  sink.update([]);
  expect(discovery.status).toEqual({ state: "up", error: "", targetCount: 0, updatedAtMs: 1_500 });
});

it("reports only changes, and keeps the identity of unchanged groups", async () => {
  const { discovery, sink, onChange } = start();
  sink.update([group("a", 1), group("b", 2)]);
  const [a] = discovery.groups;
  sink.update([group("a", 1), group("b", 2), group("empty")]);
  expect(onChange).toHaveBeenCalledTimes(1);
  sink.update([group("b", 3), group("a", 1)]);
  expect(discovery.groups[1]).toBe(a);
  await discovery.stop();
  sink.update([]);
  expect(onChange).toHaveBeenCalledTimes(2);
});

it("runs a source that rejects again, with back-off", async () => {
  const run = vi.fn<TargetSource["run"]>().mockRejectedValue(new Error("not\n  JSON"));
  const { discovery, clock } = start(run);
  await clock.settle();
  await clock.advance(1_000 + 2_000 + 3_999);
  expect(run).toHaveBeenCalledTimes(3);
  expect(discovery.status.error).toBe("not JSON");
  await discovery.stop();
  expect(clock.timers).toBe(0);
});

it("a polling source keeps its interval after a failure", async () => {
  const clock = new VirtualClock();
  const find = vi
    .fn()
    .mockRejectedValueOnce(new Error("refused"))
    .mockResolvedValue([group("a", 1)]);
  const source = pollingSource({ clock, intervalMs: 30_000 }, async (sink) => sink.update(await find()));
  const { discovery } = start(vi.fn(source.run), clock);
  await clock.settle();
  await clock.advance(29_999);
  expect(discovery.status.error).toBe("refused");
  await clock.advance(1);
  expect(discovery.status).toMatchObject({ state: "up", targetCount: 1 });
});
