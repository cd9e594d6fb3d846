import { HostOrder, HostSource, HostState } from "@mon/proto";
import { expect, it } from "vitest";
import { isFiltered, queryOf, sortAfterClick } from "../src/hosts/host-query.ts";
import { INITIAL_STATE } from "../src/hosts/page-state.ts";

it("what the page's state says of hosts is what the broker is asked for", () => {
  const filter = {
    search: " web  env=prod zone=a=b",
    states: ["down", "degraded"],
    source: "file",
    maintained: true,
    sort: { column: "since", descending: true } as const,
    after: "web-1",
  };
  expect(queryOf(filter)).toEqual({
    states: [HostState.DOWN, HostState.DEGRADED],
    sources: [HostSource.FILE],
    labels: { env: "prod", zone: "a=b" },
    text: "web",
    isInMaintenance: true,
    order: HostOrder.SINCE,
    isDescending: true,
    pageSize: 50,
    pageToken: "web-1",
  });
});

it("without a filter all hosts are asked for, in maintenance or not", () => {
  expect(queryOf(INITIAL_STATE)).toEqual({
    states: [],
    sources: [],
    labels: {},
    text: "",
    pageToken: "",
    pageSize: 50,
    order: HostOrder.UNSPECIFIED,
    isDescending: false,
  });
  expect([isFiltered(INITIAL_STATE), isFiltered({ ...INITIAL_STATE, states: ["down"] })]).toEqual([
    false,
    true,
  ]);
});

it("a click on a column sorts by it, what changed last first; a second one turns it round", () => {
  const byState = sortAfterClick(INITIAL_STATE.sort, "state");
  expect(byState).toEqual({ column: "state", descending: false });
  expect(sortAfterClick(byState, "state")).toEqual({ column: "state", descending: true });
  expect(sortAfterClick(byState, "since")).toEqual({ column: "since", descending: true });
});
