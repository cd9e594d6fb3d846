import { brokerSchema, loadConfig } from "@mon/config";
import { expect, it } from "vitest";
import { assertScanRanges } from "../src/scan-ranges.ts";

function assertSet(...set: string[]): void {
  const { config, settings } = loadConfig(brokerSchema, { set, defaults: { nodeId: "a" } });
  assertScanRanges(config.hosts, settings.get("hosts.scan.ranges")!);
}

it.each([
  ["hosts.scan.ranges=[10.0.0.0/8]", "expected at most 16777216 addresses", "hosts.scan.ranges=[10.0.0.0/7]"],
  ["hosts.scan.ranges=[]", "169.254.0.0/16 is link-local", "hosts.scan.ranges=[169.254.0.0/16]"],
  ["hosts.scan.ranges=[10.0.0.0/24]", "127.0.0.0/24 has loopback in it", "hosts.scan.ranges=[127.0.0.0/24]"],
])("accepts %s, and reports %s for %s", (good, reason, bad) => {
  expect(() => assertSet(good)).not.toThrow();
  expect(() => assertSet(bad)).toThrow(reason);
});

it("accepts loopback where hosts.ranges has it", () => {
  expect(() => assertSet("hosts.scan.ranges=[127.0.0.0/24]", "hosts.ranges=[127.0.0.0/8]")).not.toThrow();
});
