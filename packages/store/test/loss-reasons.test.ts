import { expect, it } from "vitest";
import { distinctReasons } from "../src/loss/loss-reasons.ts";

const gap = (port: number, from: number, to: number): string =>
  `redis at 127.0.0.1:${port} came back with an older copy of its data: samples from ${new Date(from).toISOString()} to ${new Date(to).toISOString()} may be missing`;

it("a reason is left out only if another names the same server and all of its range", () => {
  const kept = [gap(1, 10, 30), gap(1, 5, 15), gap(2, 10, 20), "a file is missing"];
  expect([...distinctReasons([gap(1, 10, 20), gap(1, 12, 25), ...kept, ...kept])]).toEqual(kept);
});
