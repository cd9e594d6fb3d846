import { expect, it } from "vitest";
import { parseAlertMatchers, parseAlertSelector } from "../src/alert-matchers.ts";

const parse = (text: string): string[] =>
  parseAlertMatchers(text).map(({ label, type, value }) => `${label} ${type} ${value}`);

it.each([
  'a="x",b!~"y"',
  "a=x,b!~y",
  " a = x , b !~ y , ",
  '{a="x", b!~"y",}',
  "{a=x,b!~y}",
  "a='x',b!~`y`",
  '{"a"="x", \'b\'!~y}',
])("reads two matchers from %s", (text) => {
  expect(parse(text)).toEqual(["a = x", "b !~ y"]);
});

it.each([
  ['HostDown{instance="db-7"}', ["alertname = HostDown", "instance = db-7"]],
  ["service.name=api", ["service.name = api"]],
  ["a=~db-[0-9]{1,3}", ["a =~ db-[0-9]{1,3}"]],
  ['a="x,b=y"', ["a = x,b=y"]],
  ["a=disk is full, isn't it", ["a = disk is full, isn't it"]],
  ["url=http://localhost/?a=1&b=2", ["url = http://localhost/?a=1&b=2"]],
  ['a=,b=""', ["a = ", "b = "]],
  [String.raw`a=~"db\.x\\.y",b="\"\u00fc\""`, [String.raw`a =~ db\.x\.y`, 'b = "ü"']],
  [String.raw`a=C:\new`, [String.raw`a = C:\new`]],
])("reads %s", (text, matchers) => {
  expect(parse(text)).toEqual(matchers);
});

it.each([
  "",
  "{}",
  "db-7",
  'a="x" b="y"',
  "a=x b=y",
  "a=x;b=y",
  'a="x',
  'a= "x',
  'a=x"',
  "a==x",
  '{a="x"',
  'a="x"}',
  'a="x",b',
  "a=“x”",
])("refuses %j", (text) => {
  expect(() => parse(text)).toThrow("expected a condition such as instance=db-7");
});

it.each([
  [
    ["HostDown", "instance=db-7"],
    ["alertname = HostDown", "instance = db-7"],
  ],
  [["Disk {var} ~ full"], ["alertname = Disk {var} ~ full"]],
  [
    [":a=x", "2xx@eu=~y"],
    [":a = x", "2xx@eu =~ y"],
  ],
  [["a!~x"], ["a !~ x"]],
])("reads the arguments %j as amtool does", (args, expected) => {
  expect(parseAlertSelector(args).map(({ label, type, value }) => `${label} ${type} ${value}`)).toEqual(
    expected,
  );
});
