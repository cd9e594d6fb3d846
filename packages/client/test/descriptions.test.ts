import { expect, it } from "vitest";
import type { Clock } from "../src/clock.ts";
import { Descriptions } from "../src/descriptions.ts";

it("sends a description when a broker is connected, and again to the next broker and after ten minutes", () => {
  let nowMs = 0;
  const descriptions = new Descriptions({ now: () => nowMs } as Clock);
  const sent: unknown[] = [];
  const connect = (): void => descriptions.connect(async (metrics) => sent.push(...metrics));
  const add = (): void => descriptions.add([{ name: "jobs_total", type: "counter", help: "Jobs done." }]);
  add();
  connect();
  add();
  expect(sent).toEqual([{ name: "jobs_total", type: "counter", help: "Jobs done.", unit: "" }]);
  descriptions.disconnect();
  connect();
  add();
  expect(sent).toHaveLength(2);
  nowMs = 600_000;
  add();
  expect(sent).toHaveLength(3);
});
