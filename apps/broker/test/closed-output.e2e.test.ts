import { spawn } from "node:child_process";
import { once } from "node:events";
import { open } from "node:fs/promises";
import { text } from "node:stream/consumers";
import { expect, it } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";

it.each([
  ["broker", "--help"],
  ["broker", "--print-config"],
  ["agent", "--help"],
  ["agent", "--print", "--include", "load"],
] as const)("%s %s ends quietly when its output is closed, as by `| head`", async (app, ...args) => {
  const command = appCommand(app);
  const child = spawn(process.execPath, [...command.args, ...args], { env: command.env });
  const ended = once(child, "close");
  child.stdout.destroy();
  expect(await text(child.stderr)).toBe("");
  expect(await ended).toEqual([0, null]);
});

it.runIf(process.platform === "linux").each([
  ["broker", "--print-config"],
  ["agent", "--help"],
] as const)("%s %s says in a line that its output cannot be written", async (app, ...args) => {
  const full = await open("/dev/full", "w");
  const stdio = ["ignore", full.fd, "pipe"] as const;
  const command = appCommand(app);
  const child = spawn(process.execPath, [...command.args, ...args], { env: command.env, stdio: [...stdio] });
  const ended = once(child, "close");
  expect(await text(child.stderr!)).toMatch(/^[\w-]+: could not write the output: ENOSPC.*\n$/);
  expect(await ended).toEqual([70, null]);
  await full.close();
});
