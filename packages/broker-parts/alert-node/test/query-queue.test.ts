import { afterEach, expect, it, vi } from "vitest";
import { QueryQueue } from "../src/query-queue.ts";

afterEach(() => vi.useRealTimers());

it("begins a query when the one before has failed, or has taken long", async () => {
  vi.useFakeTimers();
  // An event loop that is always idle.
  const queue = new QueryQueue(() => Date.now());
  const begun: string[] = [];
  const failing = Promise.withResolvers<void>();
  const answers = { failing: failing.promise, hanging: new Promise(() => {}), last: Promise.resolve() };
  for (const [name, answer] of Object.entries(answers)) {
    const query = () => {
      begun.push(name);
      return answer;
    };
    queue.run(query).catch(() => {});
  }
  await vi.advanceTimersByTimeAsync(0);
  expect(begun).toEqual(["failing"]);
  failing.reject(new Error("no store"));
  await vi.advanceTimersByTimeAsync(0);
  expect(begun).toEqual(["failing", "hanging"]);
  await vi.advanceTimersByTimeAsync(250);
  expect(begun).toEqual(["failing", "hanging", "last"]);
});

it.each([
  { busyMs: 1_000, begunMs: 1_250 },
  { busyMs: 60_000, begunMs: 3_000 },
])(
  "begins the next query after $begunMs ms when the event loop is busy for $busyMs",
  async ({ busyMs, begunMs }) => {
    vi.useFakeTimers({ now: 0 });
    const queue = new QueryQueue(() => Math.max(0, Date.now() - busyMs));
    void queue.run(() => new Promise(() => {}));
    const next = queue.run(async () => Date.now());
    await vi.advanceTimersByTimeAsync(10_000);
    expect(await next).toBe(begunMs);
  },
);
