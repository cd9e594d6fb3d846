import { create } from "@bufbuild/protobuf";
import { WatchedHostSchema } from "@mon/proto";
import { expect, it } from "vitest";
import { lineStyle, lineStyles } from "../src/charts/palette.ts";
import { choiceAfterClick, ownChoice } from "../src/hosts/choice.ts";
import { type HostRow, hostRow } from "../src/hosts/host.ts";
import { HOSTS_MAX } from "../src/hosts/page-state.ts";

const asOfMs = 1_700_000_000_000;

/** A host whose newest data is that old. */
function rowOf(id: string, ageMs: number): HostRow {
  const watched = create(WatchedHostSchema, { key: id, hostId: id, lastReportMs: BigInt(asOfMs - ageMs) });
  return hostRow({ watched, latest: undefined, before: undefined, asOfMs });
}

it("without a choice the first four hosts that report are shown, and stay whatever the table shows next", () => {
  const page = [rowOf("0-gone", 3_600_000), ...["a", "b", "c"].map((id) => rowOf(id, 0))];
  const own = ownChoice([], page);
  expect(own).toEqual(["a", "b", "c"]);
  expect(ownChoice(own, [rowOf("x", 0), rowOf("y", 0)])).toEqual(["a", "b", "c", "x"]);
});

it("hosts that went silent are shown where none reports, those that never reported are not", () => {
  expect(ownChoice([], [rowOf("gone", 3_600_000), rowOf("listed", asOfMs)])).toEqual(["gone"]);
});

it("a click chooses a host, a second one lets it go, and a ninth host takes the place of the first", () => {
  expect(choiceAfterClick([], "a")).toEqual(["a"]);
  expect(choiceAfterClick(["a", "b"], "a")).toEqual(["b"]);
  expect(choiceAfterClick([], "[10.0.0.7:7410]"), "it has no data yet").toEqual([]);
  const full = Array.from({ length: HOSTS_MAX }, (_, index) => `h${index}`);
  expect(choiceAfterClick(full, "new")).toEqual([...full.slice(1), "new"]);
});

it("no two of sixteen lines look alike", () => {
  const looks = Array.from({ length: 16 }, (_, index) => JSON.stringify(lineStyle(index)));
  expect(new Set(looks).size).toBe(16);
});

it("lines of one host share its colour and differ by dashes", () => {
  const [a1, a2, b1] = lineStyles(["a", "a", "b"], ["b", "a"]);
  expect([a1?.colour, a2?.colour, b1?.colour]).toEqual([2, 2, 1]);
  expect(a1?.dash).not.toEqual(a2?.dash);
});
