import { once } from "node:events";
import { expect, test } from "vitest";
import { stoppedTasks, supervise } from "../checks/runner/watchdog.mjs";
import { startChild } from "../harness/children.mjs";

const never = Number.POSITIVE_INFINITY;
const limits = { progress: () => "a: 3 tests ended", stallMs: never, deadlineMs: never, checkMs: 5 };

/** Starts a shell script, and resolves when it has printed something. */
async function start(script: string): Promise<ReturnType<typeof startChild>> {
  const started = startChild("sh", ["-c", script], { stdio: ["pipe", "pipe", "ignore"] });
  await once(started.child.stdout!, "data");
  return started;
}

test("a child without progress is stopped, and its last progress is kept", async () => {
  const ended = await supervise(await start("echo; exec sleep 600"), { ...limits, stallMs: 20 });
  expect(ended).toMatchObject({ status: 143, stop: { reason: "stalled", progress: "a: 3 tests ended" } });
});

test("a child that ignores SIGTERM is killed", async () => {
  const started = await start("trap '' TERM; echo; sleep 600");
  expect(await supervise(started, { ...limits, stallMs: 0, graceMs: 20 })).toMatchObject({ status: 137 });
});

test("a child that makes progress runs until the deadline", async () => {
  const started = await start("echo; exec sleep 600");
  let step = 0;
  const progress = (): string => String(step++);
  const { stop } = await supervise(started, { ...limits, progress, stallMs: 1, deadlineMs: Date.now() + 50 });
  expect(stop?.reason).toBe("deadline");
});

test("a process that the child leaves behind does not hold its output open", async () => {
  const started = await start("sleep 600 & echo; read line; exit 3");
  const closed = once(started.child, "close");
  started.child.stdin!.end();
  expect(await supervise(started, limits)).toEqual({ status: 3, stop: undefined });
  await closed;
});

test("the tasks that ended after the stop are named, or else nx itself", () => {
  const tasks = [
    { taskId: "a:test", endTime: new Date(1_000).toISOString() },
    { taskId: "b:test", endTime: new Date(3_000).toISOString() },
  ];
  expect(stoppedTasks({ tasks }, { atMs: 2_000 })).toEqual(["b:test"]);
  expect(stoppedTasks({ tasks }, { atMs: 4_000 })).toEqual(["nx"]);
  expect(stoppedTasks(undefined, { atMs: 2_000 })).toEqual(["nx"]);
});
