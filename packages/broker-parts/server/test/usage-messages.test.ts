import { create } from "@bufbuild/protobuf";
import { ListUsageResponseSchema } from "@mon/proto/internal";
import { Kind } from "@mon/store";
import type { HostUsage } from "@mon/store/internal";
import { expect, it } from "vitest";
import { hostsOfMessage, packedUsageMessages, usageMessages } from "../src/usage/usage-messages.ts";

function hostOf(hostId: string, count: number, missing: string[] = []): HostUsage {
  const series = Array.from({ length: count }, (_, i) => ({
    series: { name: `m${10_000 + i}`, labels: [], kind: Kind.gauge },
    bytes: i + count,
    recentSamples: i,
    hasToday: true,
    hasYesterday: i % 2 === 0,
  }));
  return { hostId, series, recentMs: count, missing };
}

it.each([
  ["small hosts share a message", packedUsageMessages, 3],
  ["an earlier release gets one host in each", usageMessages, 5],
])("the usage of a store arrives whole: %s", async (_, messagesOf, messageCount) => {
  const hosts = [hostOf("", 0, ["damage"]), hostOf("a", 2), hostOf("b", 2_500), hostOf("c", 3)];
  async function* all(): AsyncGenerator<HostUsage> {
    yield* hosts;
  }
  const parts: HostUsage[] = [];
  let messages = 0;
  for await (const message of messagesOf(all())) {
    parts.push(...hostsOfMessage(create(ListUsageResponseSchema, message)));
    messages++;
  }
  const joined = Array.from(Map.groupBy(parts, ({ hostId }) => hostId).values(), (own) => ({
    ...own[0],
    series: own.flatMap(({ series }) => series),
  }));
  expect(joined).toMatchObject(hosts);
  expect(messages).toBe(messageCount);
});
