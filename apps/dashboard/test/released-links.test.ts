import { expect, it } from "vitest";
import { upgradedHash } from "../src/shell/released-links.ts";

it.each([
  ["#hosts=web-1,web-2&metric=up&range=1h", "#/explore?metric=up&hosts=web-1,web-2&from=now-1h&to=now"],
  ["#hosts=web-1,web-2", "#/hosts?compare=web-1,web-2"],
  ["#hosts=web-1", "#/hosts/web-1"],
  ["#q=web&open=web-1", "#/hosts/web-1"],
  ["#state=down&sort=since:desc", "#/hosts?state=down&sort=since:desc"],
  ["#config=yes", "#/settings/configuration"],
  ["#cluster", "#/cluster"],
  ["#/hosts?q=a", "#/hosts?q=a"],
])("%s leads to %s", (hash, expected) => expect(upgradedHash(hash)).toBe(expected));
