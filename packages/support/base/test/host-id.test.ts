import { expect, it } from "vitest";
import { hostIdFromAddress } from "../src/address.ts";

it.each([
  ["web-1:9100", "web-1"],
  ["web-1.example.org", "web-1.example.org"],
  ["10.0.0.7:9100", "10.0.0.7"],
  ["[fe80::1]:9100", "fe80--1"],
  ["fe80::1", "fe80--1"],
  ["https://user@example.org:8443/health?x=1", "example.org"],
  ["kube state metrics", "kube-state-metrics"],
  ["token:abc", "token-abc"],
  ["…", ""],
  ["a".repeat(128), "a".repeat(127)],
])("%s is of host %s", (value, id) => {
  expect(hostIdFromAddress(value)).toBe(id);
});
