import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { readWorkspaces } from "../checks/workspace.ts";
import { TempDirectory } from "../harness/temp-directory.ts";
import { plannedVersions } from "../release/release-plan.ts";
import { root } from "../setup.mjs";

const packages = readWorkspaces(root).map(({ folder, manifest }) => ({
  folder,
  manifest: manifest.version === "0.0.0" ? manifest : { ...manifest, version: "0.5.0" },
}));

/** Plans a release of this repository's packages, after each was tagged and the given commits were made. */
async function planned(commits: Record<string, string>, untagged?: string) {
  await using temp = await TempDirectory.create();
  const identity = [
    "-c",
    "user.name=test",
    "-c",
    "user.email=test@example.org",
    "-c",
    "commit.gpgsign=false",
  ];
  const git = (args: string[], input?: string) =>
    execFileSync("git", [...identity, ...args], { cwd: temp.path, input, stdio: "pipe" });
  git(["init"]);
  git(["commit", "--allow-empty", "--message", "chore: begin"]);
  const tagged = packages.filter(({ manifest }) => manifest.name !== untagged);
  git(
    ["update-ref", "--stdin"],
    tagged.map(({ manifest }) => `create refs/tags/${manifest.name}@0.5.0 HEAD\n`).join(""),
  );
  for (const [file, message] of Object.entries(commits)) {
    fs.mkdirSync(path.dirname(path.join(temp.path, file)), { recursive: true });
    fs.writeFileSync(path.join(temp.path, file), message);
    git(["add", file]);
    git(["commit", "--message", message]);
  }
  return Object.fromEntries(plannedVersions(temp.path, packages));
}

const patches = (...names: string[]) => Object.fromEntries(names.map((name) => [`@mon/${name}`, "0.5.1"]));

test.each(["fix", "feat"])(
  "a %s releases its library and the apps that bundle it, and nothing else",
  async (type) => {
    expect(await planned({ "packages/hashring/src/ring.ts": `${type}(hashring): change` })).toEqual(
      patches("hashring", "agent", "broker", "dashboard", "mon", "monctl"),
    );
  },
);

test("an app that does not bundle the library keeps its version", async () => {
  const plan = await planned({ "packages/raft-connect/src/batch.ts": "perf(raft-connect): change" });
  expect(plan).toMatchObject(patches("raft-connect", "broker", "mon"));
  expect(Object.keys(plan)).not.toContain("@mon/agent");
});

test("a fix of a private package releases only the apps that bundle it", async () => {
  expect(await planned({ "packages/broker-parts/otlp/src/a.ts": "fix(otlp): change" })).toEqual(
    patches("broker", "mon"),
  );
});

test("tests and documentation release nothing", async () => {
  expect(
    await planned({
      "packages/raft/test/a.ts": "fix(raft): wait",
      "packages/raft/README.md": "docs: explain",
    }),
  ).toEqual({});
});

test("a break also releases the libraries whose range excludes it", async () => {
  const plan = await planned({ "packages/raft/src/index.ts": "refactor(raft)!: rename" });
  expect(plan).toMatchObject({
    "@mon/raft": "0.6.0",
    "@mon/raft-level": "0.6.0",
    ...patches("broker"),
  });
  expect(Object.keys(plan)).not.toContain("@mon/hashring");
});

test("a version without a tag is released as it is", async () => {
  expect(await planned({ "apps/mon/src/main.ts": "fix(mon): change" }, "@mon/mon")).toEqual({
    "@mon/mon": "0.5.0",
  });
});
