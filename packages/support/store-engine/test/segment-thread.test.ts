import { once } from "node:events";
import { tmpdir } from "node:os";
import type { Worker } from "node:worker_threads";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { idleMsMax, SegmentThread } from "../src/threads/segment-thread.ts";

const generation = {
  buffers: [],
  starts: [],
  timestampsMs: new Float64Array(),
  places: new Uint32Array(),
  previous: new Int32Array(),
  layouts: new Uint16Array(),
  hostIds: "",
  lasts: new Int32Array(),
};
const request = { kind: "flush", generation, output: { blobs: { folder: tmpdir() } } as never } as const;

let workers: Worker[];
let thread: SegmentThread;
const note = (worker: Worker) => workers.push(worker);

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  workers = [];
  process.on("worker", note);
  thread = new SegmentThread({ isBackground: false });
});

afterEach(async () => {
  await thread.close();
  process.off("worker", note);
  vi.useRealTimers();
});

it("ends the thread soon after a rare request, and starts another for the next", async () => {
  await thread.run(request);
  vi.advanceTimersByTime(idleMsMax.afterRare);
  await once(workers[0]!, "exit");
  expect(await thread.run(request)).toMatchObject({ segments: [] });
  expect(workers).toHaveLength(2);
});

it("keeps the thread while requests are frequent", async () => {
  await thread.run(request);
  for (let i = 0; i < 3; i++) {
    await thread.run(request);
    vi.advanceTimersByTime(idleMsMax.afterFrequent - 1);
  }
  expect(workers).toHaveLength(1);
  vi.advanceTimersByTime(1);
  await once(workers[0]!, "exit");
});

it("answers a request that comes while the thread before is ending, and waits for both when it closes", async () => {
  await thread.run(request);
  vi.advanceTimersByTime(idleMsMax.afterRare);
  expect(await thread.run(request)).toMatchObject({ segments: [] });
  await thread.close();
  expect(workers.map(({ threadId }) => threadId)).toEqual([-1, -1]);
});
