import { expect, it } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { PartScheduler } from "../src/part-scheduler.ts";

it("submits a few parts of one request without waiting, and then those of the next", async () => {
  const scheduler = new PartScheduler();
  const submitted: string[] = [];
  const stored = Promise.withResolvers<void>();
  const submit = async (part: string): Promise<string> => {
    submitted.push(part);
    if (part === "y") stored.resolve();
    await stored.promise;
    return part.toUpperCase();
  };
  const requests = ["abcdef", "xy"].map((parts) => scheduler.run([...parts].values(), submit));
  const outcomes = await Promise.all(requests.map((each) => collect(each)));
  expect(submitted.join("")).toBe("abcdxyef");
  expect(outcomes.map((each) => each.flat().join(""))).toEqual(["aAbBcCdDeEfF", "xXyY"]);
});

it("gives the outcomes of the parts before one that cannot be read, and goes on with other requests", async () => {
  const scheduler = new PartScheduler();
  const submit = async (part: number): Promise<number> => -part;
  function* broken() {
    yield 1;
    throw new Error("malformed");
  }
  const outcomes = scheduler.run(broken(), submit);
  expect((await outcomes.next()).value).toEqual([1, -1]);
  await expect(outcomes.next()).rejects.toThrow("malformed");
  expect(await collect(scheduler.run([2].values(), submit))).toEqual([[2, -2]]);
});
