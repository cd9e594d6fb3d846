import { readFileSync } from "node:fs";
import path from "node:path";
import { expect, it } from "vitest";
import { runSnippet, snippetsIn } from "../harness/readme-snippets.ts";
import { root } from "../setup.mjs";

const snippetsOf = (page: string) => snippetsIn(readFileSync(path.join(root, page), "utf8"));
const [ring, raft] = snippetsOf("README.md");

/** What the Raft example leaves to the reader: its imports, and the `deps` that the text describes. */
const raftPreamble = `
import { MemoryLogStore, MemoryNetwork, MemorySnapshotStore, MemoryStableStore, RaftNode, systemClock } from "@mon/raft";
const deps = {
  fsm: {
    apply: (entries) => entries.map(({ data }) => Buffer.from(data).toString().toUpperCase()),
    snapshot: () => ({ chunks: () => [] }),
    restore: async () => {},
  },
  log: new MemoryLogStore(),
  stable: new MemoryStableStore(),
  snapshots: new MemorySnapshotStore(),
  transport: new MemoryNetwork(systemClock).transport("a"),
  clock: systemClock,
  random: { next: Math.random },
};
`;

it.each([
  ["@mon/hashring", "", ring!],
  ["@mon/raft", raftPreamble, raft!],
])("the README's example of %s prints what it says", async (_, preamble, { code, prints }) => {
  expect(prints).not.toEqual([]);
  expect(await runSnippet(path.join(root, "tools"), preamble + code)).toEqual(prints);
});

it("the Chinese README has the same examples", () => {
  expect(snippetsOf("README.zh-CN.md").map(({ code }) => code)).toEqual([ring!.code, raft!.code]);
});

it("the README of @mon/raft begins with the example kv-raft", () => {
  expect(snippetsOf("packages/raft/README.md")[0]!.code).toBe(
    readFileSync(path.join(root, "examples/kv-raft/main.ts"), "utf8"),
  );
});
