import { expect, test } from "vitest";
import { describeReply, faultOf, redirectionOf, stateErrorIn } from "../src/servers/reply-faults.ts";
import { ReplyError } from "../src/wire/reply.ts";

test("an error about the server's state is found among other replies", () => {
  const oom = new ReplyError("OOM command not allowed when used memory > 'maxmemory'.");
  const own = new ReplyError("WRONGTYPE Operation against a key holding the wrong kind of value");
  expect(stateErrorIn(["OK", own, oom], 0, 3)?.error).toBe(oom);
  expect(stateErrorIn(["OK", own, null, new Uint8Array(), 7, []], 0, 6)).toBeUndefined();
  expect(stateErrorIn([oom, "OK"], 1, 2)).toBeUndefined();
});

test("before Redis 7 an error within a script is quoted in another", () => {
  const quoted = new ReplyError(
    "ERR Error running script (call to f_2fd): @user_script:1: @user_script: 1: -OOM command not allowed when used memory > 'maxmemory'. ",
  );
  expect(faultOf(quoted)?.fault).toBe("out-of-memory");
  expect(
    faultOf(new ReplyError("ERR Error running script (call to f_2fd): @user_script:1: wrong")),
  ).toBeUndefined();
  expect(faultOf(new ReplyError("ERR value is not an integer or out of range"))).toBeUndefined();
});

test("a refusal within a script is described without the script's position", () => {
  const text = (reply: string): string => describeReply(new ReplyError(reply));
  expect(text("NOREPLICAS Not enough good replicas to write. script: 930fae, on @user_script:21.")).toMatch(
    /than min-replicas-to-write requires \(NOREPLICAS\)$/,
  );
  expect(text("OOM command not allowed. script: 930fae, on @user_script:2.")).toBe(
    "OOM command not allowed.",
  );
  expect(text("ERR Error running script (call to f_2fd): @user_script:1: @user_script: 1: -OOM full")).toBe(
    "OOM full",
  );
});

test("redirections name a slot and a server, the asked host when they leave it out", () => {
  const moved = (text: string) => redirectionOf(new ReplyError(text), "asked");
  expect(moved("MOVED 3999 127.0.0.1:6381")).toEqual({ slot: 3999, host: "127.0.0.1", port: 6381 });
  expect(moved("ASK 3999 ::1:6381")).toEqual({ slot: 3999, host: "::1", port: 6381 });
  expect(moved("MOVED 3999 :6381")).toEqual({ slot: 3999, host: "asked", port: 6381 });
  expect(moved("TRYAGAIN Multiple keys request during rehashing of slot")).toBeUndefined();
});
