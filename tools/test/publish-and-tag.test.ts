import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { publishAndTag } from "../release/publish-and-tag.ts";

test("a failed publish leaves no tags, and its retry adds the missing ones", async () => {
  const cwd = fs.mkdtempSync(path.join(os.tmpdir(), "mon-release-"));
  onTestFinished(() => fs.rmSync(cwd, { recursive: true }));
  const git = (...args: string[]) => execFileSync("git", args, { cwd, encoding: "utf8" }).trim();
  git("init", "--quiet");
  git("config", "user.name", "Maintainer");
  git("config", "user.email", "maintainer@example.com");
  git("config", "commit.gpgSign", "false");
  git("config", "tag.gpgSign", "false");
  git("commit", "--allow-empty", "--message", "first");
  git("tag", "@mon/a@1.0.0");
  git("commit", "--allow-empty", "--message", "second");
  const tags = ["@mon/a@1.0.0", "@mon/b@1.0.0"];

  expect(await publishAndTag(cwd, tags, async () => false)).toBe(false);
  expect(git("tag", "--points-at", "HEAD")).toBe("");
  expect(await publishAndTag(cwd, tags, async () => true)).toBe(true);
  expect(git("tag", "--points-at", "HEAD")).toBe("@mon/b@1.0.0");
});
