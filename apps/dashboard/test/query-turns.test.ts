import { expect, it } from "vitest";
import { QueryTurns } from "../src/api/query-turns.ts";

it("runs waiting queries in order, also after a failure, and drops those that are cancelled", async () => {
  const turns = new QueryTurns(1);
  const { signal } = new AbortController();
  const cancelled = new AbortController();
  const first = Promise.withResolvers<void>();
  const begun: string[] = [];
  const query = (name: string) => async () => void begun.push(name);
  const all = Promise.allSettled([
    turns.run(() => first.promise, signal),
    turns.run(query("cancelled"), cancelled.signal),
    turns.run(query("b"), signal),
    turns.run(query("c"), signal),
  ]);
  cancelled.abort();
  expect(begun).toEqual([]);
  first.reject(new Error("failed"));
  expect((await all).map(({ status }) => status)).toEqual(["rejected", "rejected", "fulfilled", "fulfilled"]);
  await turns.run(query("d"), signal);
  expect(begun).toEqual(["b", "c", "d"]);
});
