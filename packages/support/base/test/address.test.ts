import { expect, test } from "vitest";
import { formatHostAndPort, isHostName, parseHostAndPort } from "../src/address.ts";

test.each([
  ["web-1.example.org:7400", "web-1.example.org", 7_400],
  ["app_db_1:5432", "app_db_1", 5_432],
  ["_gateway:1", "_gateway", 1],
  ["10.0.0.7:65535", "10.0.0.7", 65_535],
  ["[2001:db8::7]:80", "2001:db8::7", 80],
  ["[::ffff:10.0.0.7]:80", "::ffff:10.0.0.7", 80],
])("%s is a host and a port", (text, host, port) => {
  expect(parseHostAndPort(text)).toEqual({ host, port });
  expect(formatHostAndPort({ host, port })).toBe(text);
});

test.each([
  ...[
    "",
    "web-1",
    ":80",
    "web-1:",
    "web-1:0",
    "web-1:65536",
    "web-1:080",
    "web 1:80",
    "-a:80",
    "a..b:80",
    "a/b:80",
  ],
  ...["2001:db8::7:80", "[2001:db8::7]", "[web-1]:80", "[1:2]:80", "[:::]:80", "http://web-1:80", "a:80\n"],
])("%j is none", (text) => {
  expect(parseHostAndPort(text)).toBeUndefined();
});

test("a name has at most 253 characters", () => {
  const long = `${"a".repeat(63)}.`.repeat(4).slice(0, 253);
  expect(isHostName(long)).toBe(true);
  expect(isHostName(`${long}a`)).toBe(false);
});
