import { expect, it } from "vitest";
import {
  canaryHostId,
  historyHostIds,
  hourlyRuleHostId,
  isInternalHost,
  isPastRuleHost,
  isUnlistedHost,
  ruleHostId,
} from "../src/internal-hosts.ts";

const atMs = Date.parse("2026-01-05T07:30:00Z");
const baseId = ruleHostId("rules", "web-4");

it.each([
  ["mon-rules.hosts-0000-00-00T00-5", baseId, true],
  ["mon-rules.hosts-0000-00-00T01-5", ruleHostId("recorder", "web-4"), true],
  ["mon-rules.hosts-0000-00-00T00-5.hosts-2026-01-05T07-5", hourlyRuleHostId(baseId, atMs, atMs), true],
  ["mon-rules.hosts-0000-00-00T02-0.b1.hosts-0000-00-00T02-0", canaryHostId("b1", 0), true],
  ["mon-rules.hosts-0000-00-00T02-0.b1.7.hosts-0000-00-00T02-0", canaryHostId("b1", 7), true],
  ["b1.hosts-2026-01-05T06-5", historyHostIds("b1", atMs)("web-4"), false],
  ["b1.x9.hosts-2026-01-05T06-5", historyHostIds("b1", atMs, atMs)("web-4"), false],
])("builds and recognises the stored id %s", (stored, id, isUnlisted) => {
  expect([id, isInternalHost(id), isUnlistedHost(id)]).toEqual([stored, true, isUnlisted]);
});

it.each(["web-4", "mon-rules", "db.hosts-eu-1"])("treats %s as a real host", (id) => {
  expect([isInternalHost(id), isUnlistedHost(id), isPastRuleHost(id, atMs)]).toEqual([false, false, false]);
});

it("regards only the ids of earlier hours as past, whatever a canary's broker is called", () => {
  const past = hourlyRuleHostId(baseId, atMs - 3_600_000);
  const canaries = ["a", "hosts-1", "z"].map((brokerId) => canaryHostId(brokerId, 0));
  const ids = [baseId, past, hourlyRuleHostId(baseId, atMs), ...canaries];
  expect(ids.filter((id) => isPastRuleHost(id, atMs))).toEqual([past]);
});
