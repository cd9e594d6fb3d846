import { Code } from "@connectrpc/connect";
import { expect, it } from "vitest";
import {
  agreedAlerts,
  agreedBoards,
  alertsPart,
  answered,
  backupOf,
  LocalLog,
  LocalPart,
  type SharedLog,
  tokensPart,
} from "../src/internal.ts";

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

it("a programming error is not taken for a concurrent change of a board", async () => {
  const change = { type: "delete", name: "web", revision: 1 } as const;
  await expect(agreedBoards(brokenLog).propose({ atMs: 0, change })).rejects.toMatchObject(unconverted);
});

it("the agreed alerts throw a RangeError only for a refusal", async () => {
  const change = { type: "removeRules", name: "missing" } as const;
  await expect(agreedAlerts(new LocalLog(() => undefined), () => 0).propose(change)).rejects.toThrow(
    RangeError,
  );
  await expect(agreedAlerts(brokenLog, () => 0).propose(change)).rejects.toMatchObject({
    code: Code.Internal,
  });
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
