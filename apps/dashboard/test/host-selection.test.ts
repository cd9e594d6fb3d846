import { expect, it } from "vitest";
import {
  filterFrom,
  grouped,
  labelTerm,
  matcherOf,
  sorted,
  sortFrom,
  sortText,
} from "../src/hosts/host-selection.ts";
import { hostOf, usageOf } from "./support/fleet-of.ts";

const hosts = [
  hostOf("a", { labels: { region: "eu", room: 'hall "2"' }, addresses: "127.0.0.9:7410" }),
  hostOf("b", { labels: { region: "eu-west" } }),
  hostOf("c", { state: "registered" }),
  hostOf("d", { state: "suspect" }),
  hostOf("x", { state: "down" }),
];
const usage = usageOf({ a: { cpu: 0.2 }, b: { cpu: 0.95 }, c: { cpu: 1, isStale: true }, x: { cpu: 1 } });
const keysOf = (list: readonly { key: string }[]): string => list.map(({ key }) => key).join("");

it.each([
  ["region=eu", "a"],
  ["region!=eu", "bcdx"],
  ["region=", "cdx"],
  ["region = eu", "a"],
  ["region != eu,region!=eu-west", "cdx"],
  ["region=eu, room!=x", "a"],
  ["region=eu，0.0.9", "a"],
  ['{region == "eu", room != "a, b = c"}', "a"],
  ["region=  room=", "cdx"],
  ["region=eu,", "a"],
  ["EU", "ab"],
  ["eu 0.0.9", "a"],
  [labelTerm("room", 'hall "2"'), "a"],
  ['"hal', "a"],
])("finds the hosts for the search %s", (q, keys) => {
  expect(keysOf(hosts.filter(matcherOf(filterFrom(new URLSearchParams({ q })))))).toBe(keys);
});

it("lists troubled hosts first, then those without recent data, then those nearly out of a resource", () => {
  expect(keysOf(sorted(hosts, usage, sortFrom(null)))).toBe("xdcba");
});

it("lists hosts without a current value last in both directions", () => {
  expect(keysOf(sorted(hosts, usage, sortFrom("cpu")))).toBe("bacdx");
  expect(keysOf(sorted(hosts, usage, sortFrom("cpu:asc")))).toBe("abcdx");
});

it("reads the order of a link, and ignores unknown ones", () => {
  const texts = ["since:desc", "host:desc", "load", "colour"];
  expect(texts.map((text) => sortText(sortFrom(text)))).toEqual(["since", "host:desc", "load", "state"]);
});

it("puts the hosts without the label into the last group", () => {
  const groups = grouped(hosts, "region").map((group) => `${group.value}:${keysOf(group.hosts)}`);
  expect(groups).toEqual(["eu:a", "eu-west:b", ":cdx"]);
});
