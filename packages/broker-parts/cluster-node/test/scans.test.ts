import { joinPlainTargets } from "@mon/store/internal";
import { expect, it } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { scanMessages } from "../src/copies/scans.ts";

async function sentTargets(count: number, instance: string) {
  const labels = [{ name: "instance", value: instance }];
  const targets = Array.from({ length: count }, (_, i) => ({ hostId: `h${i}`, labels }));
  async function* batches() {
    yield { status: "ok", epoch: 1, value: { hosts: [], missing: [], targets } } as const;
  }
  const [message] = await collect(scanMessages(batches()));
  return message!.targets!;
}

it("sends all targets of a scan or, above 20,000 targets or a MiB, none", async () => {
  expect(JSON.parse(await sentTargets(20_000, "a"))).toHaveLength(20_000);
  expect(await sentTargets(20_001, "a")).toBe("");
  expect(JSON.parse(await sentTargets(1_000, "a".repeat(1_000)))).toHaveLength(1_000);
  expect(await sentTargets(1_000, "é".repeat(1_000))).toBe("");
});

it("sends joined targets in a field that a broker of 0.5.0 ignores", async () => {
  const targets = joinPlainTargets([{ hostId: "web-1", labels: [] }]);
  async function* batches() {
    yield { status: "ok", epoch: 1, value: { hosts: [], missing: [], targets } } as const;
  }
  const [message] = await collect(scanMessages(batches()));
  expect([message!.targets, message!.joinedTargets]).toEqual([undefined, '[["*",null]]']);
});
