import { Code } from "@connectrpc/connect";
import { expect, it } from "vitest";
import { answered } from "../src/answered.ts";
import { backupOf } from "../src/backup.ts";
import { LocalLog, LocalPart } from "../src/local-log.ts";
import type { SharedLog } from "../src/part.ts";
import { alertsPart } from "../src/parts/alerts.ts";
import { tokensPart } from "../src/parts/tokens.ts";

const bug = async (): Promise<void> => void new Array(-1);
/** The servers log an error that is not a ConnectError, and respond with INTERNAL. */
const unconverted = { name: "RangeError", message: "Invalid array length" };
const brokenLog: SharedLog = {
  open: (part) => Object.assign(new LocalPart(part, undefined), { propose: bug }),
};

it("a cluster call blames its caller for a malformed command, but not for a programming error", async () => {
  const tokens = new LocalPart(tokensPart, undefined);
  await expect(
    answered(() => tokens.propose({ kind: "revokeToken", id: "", atMs: 0.5 })),
  ).rejects.toMatchObject({
    code: Code.InvalidArgument,
  });
  await expect(answered(bug)).rejects.toMatchObject(unconverted);
});

it("a restore blames its caller for a malformed document, but not for a programming error", async () => {
  const rules = alertsPart.collections.find(({ name }) => name === "rules")!;
  const restore = (log: SharedLog, saved: string): Promise<number> =>
    backupOf(rules, log.open(alertsPart), () => 0).restore(saved, { dryRun: false });
  const nested = `{"format":${"[".repeat(100_000)}${"]".repeat(100_000)}}`;
  for (const saved of ["{", "{}", '{"format":1,"items":[{"name":""}]}', nested])
    await expect(restore(new LocalLog(() => undefined), saved)).rejects.toMatchObject({
      code: Code.InvalidArgument,
    });
  const valid = '{"format":1,"items":[{"name":"web","text":""}]}';
  await expect(restore(brokenLog, valid)).rejects.toMatchObject(unconverted);
});
