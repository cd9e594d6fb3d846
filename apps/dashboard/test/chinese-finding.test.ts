import { create } from "@bufbuild/protobuf";
import { FindingSchema } from "@mon/proto";
import { expect, it } from "vitest";
import { chineseFinding } from "../src/overview/chinese-finding.ts";
import { FINDING_PHRASES } from "../src/overview/finding-phrases.ts";

const translated = (summary: string): string => chineseFinding(create(FindingSchema, { summary })).summary;

it.each([
  ["brokers a, b and c are down", "Broker a、b、c 已宕机"],
  ["start them; that counts as down after 5 seconds", "请将其启动；5 秒后将视为宕机"],
  ["on a, b, a notification to db failed", "在 a、b 上，发给 db 的通知失败"],
  ["broker $1 is impaired, because writes to its disk fail", "Broker $1 无法正常工作，因为其磁盘写入失败"],
  ["ENOSPC: no space left; no complete backup is known", "ENOSPC: no space left；没有已知的完整备份"],
  ["older data will be deleted at 03:00, in 2 hours", "较旧的数据将于 03:00（2 小时后）删除"],
])("translates %s", (english, chinese) => {
  expect(translated(english)).toBe(chinese);
});

it("reaches every phrase, which no other one hides", () => {
  for (const [variants, chinese] of Object.entries(FINDING_PHRASES))
    for (const english of variants.split("|"))
      expect(translated(english.replace(/\{\}|<>|\[\]|#/g, "7")), english).toBe(
        chinese.replace(/\$\d/g, "7"),
      );
});
