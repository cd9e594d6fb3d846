import { afterEach, expect, it, vi } from "vitest";
import { QueryQueue } from "../src/query-queue.ts";

afterEach(() => vi.useRealTimers());

it("begins a query when the one before has failed, or has taken long", async () => {
  vi.useFakeTimers();
  const queue = new QueryQueue();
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
