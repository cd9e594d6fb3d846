import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import type { AlertPost } from "../src/posted/posted-alert.ts";
import { PostedEnds } from "../src/posted/posted-ends.ts";
import { PostedTable, postedLimits } from "../src/posted/posted-table.ts";

const minuteMs = 60_000;

function postOf(alertname: string, startsAtMs: number, endsAtMs: number, summary = ""): AlertPost {
  const labels = Labels.from([["alertname", alertname]]);
  const annotations = new Map([["summary", summary]]);
  return {
    labels,
    annotations,
    startsAtMs,
    endsAtMs,
    generatorUrl: "",
    isTimeout: false,
    isForwarded: false,
  };
}

it("a renewal continues an occurrence, and a post after the end begins another", () => {
  const table = new PostedTable();
  const activeAtMs = [10, 15, 30].map((ms) => table.post([postOf("A", ms, ms + 10)], ms)[0]!.activeAtMs);
  expect(activeAtMs).toEqual([10, 10, 30]);
});

it("an outdated copy does not revive an alert, even if the clock of the broker that resolved it is behind", () => {
  const [table, outdated] = [new PostedTable(), new PostedTable()];
  table.merge(outdated.post([postOf("A", 0, 100 * minuteMs)], 9_000), 0);
  const resolved = table.post([postOf("A", 0, 5)], 5);
  table.prune(90 * minuteMs);
  table.merge(outdated.since(0), 90 * minuteMs);
  outdated.merge(resolved, 90 * minuteMs);
  expect([table.since(0), outdated.since(0)]).toEqual([resolved, resolved]);
  table.prune(120 * minuteMs);
  expect(table.since(0)).toEqual([]);
});

it("brokers that receive the same post at slightly different times agree on the occurrence", () => {
  const tables = [new PostedTable(), new PostedTable()];
  const copies = tables.flatMap((table, ms) => table.post([postOf("A", ms, minuteMs)], ms));
  for (const table of tables) table.merge(copies, 2);
  for (const table of tables) expect(table.since(0)).toMatchObject([{ activeAtMs: 0, updatedAtMs: 1 }]);
});

it.each([
  ["alerts", postedLimits.alerts, ""],
  ["bytes", 15, "x".repeat(postedLimits.bytes / 16)],
])("at the limit on %s, only new alerts are refused, until one has ended", (_, count, summary) => {
  const table = new PostedTable();
  const posts = Array.from({ length: count + 1 }, (_, i) => postOf(`${i}`, 0, 5 * minuteMs, summary));
  expect(table.post(posts, 0).length).toBe(count);
  expect(table.post([postOf("0", 0, 1, summary + summary)], 1).length).toBe(1);
  expect([2, minuteMs].map((nowMs) => table.post(posts.slice(-1), nowMs).length)).toEqual([0, 1]);
});

it("an expiry is notified only when the broker cannot have missed a renewal, or has waited long enough", () => {
  const table = new PostedTable();
  const [once, resolved, , renewed] = table.post(
    [postOf("A", 0, 50), postOf("B", 0, 5), postOf("C", 0, 50), postOf("C", 0, 50)],
    10,
  );
  const isHeld = (ends: PostedEnds, askedAtMs: number[], nowMs: number) => {
    ends.synced(askedAtMs, 2, nowMs);
    return [once, renewed, resolved].map((alert) => ends.stateOf(alert!, nowMs).isUnready);
  };
  expect(isHeld(new PostedEnds(0), [55], 60), "one broker is dead").toEqual([false, false, false]);
  expect(isHeld(new PostedEnds(0), [40, 40], 60), "after a pause").toEqual([true, true, false]);
  expect(isHeld(new PostedEnds(55), [58, 58], 60), "after a restart").toEqual([false, true, false]);
  expect(isHeld(new PostedEnds(55), [], 11 * minuteMs), "much later").toEqual([false, false, false]);
  const cutOff = new PostedEnds(0);
  cutOff.shared([once!], { reached: 0, others: 2 });
  expect(isHeld(cutOff, [], 60), "cut off").toEqual([false, true, false]);
});
