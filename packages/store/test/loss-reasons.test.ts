import { expect, it } from "vitest";
import { distinctReasons } from "../src/loss/loss-reasons.ts";

const gap = (port: number, from: number, to: number): string =>
  `redis at 127.0.0.1:${port} came back with an older copy of its data: samples from ${new Date(from).toISOString()} to ${new Date(to).toISOString()} may be missing`;

const unnamed = (from: number | undefined, to: number): string =>
  `redis has lost recent writes; samples ${from === undefined ? "of any time" : `from ${new Date(from).toISOString()}`} to ${new Date(to).toISOString()} may be missing`;

it("the overlapping losses of one server get one reason, with their whole range", () => {
  const others = [gap(1, 40, 50), gap(2, 10, 20), unnamed(60, 70), "a file is missing"];
  const incident = [unnamed(2, 6), gap(1, 10, 20), gap(1, 12, 30), gap(1, 5, 15), unnamed(25, 35)];
  expect([...distinctReasons([...incident, ...others, ...others])]).toEqual([gap(1, 2, 35), ...others]);
});

it("an emptied server stands for a loss of all earlier times, but not for a limited one", () => {
  const emptied = "redis at 127.0.0.1:1 came back without the data it had";
  expect([...distinctReasons([unnamed(undefined, 9), emptied, unnamed(20, 30)])]).toEqual([
    emptied,
    unnamed(20, 30),
  ]);
});
