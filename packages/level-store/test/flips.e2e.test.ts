import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { report } from "./contents.ts";
import { flushAll, openChunkStore, openStore, t0, temporaryDirectory } from "./directory.ts";

const isFull = process.env.MON_TEST === "full";
const hostIds = ["host-0", "host-1", "host-2"];

/** Writes two blocks of each host into chunks or segments, and a little into the journal. */
async function written(compression: boolean, hasChunks: boolean): Promise<string> {
  const directory = await temporaryDirectory();
  const options = { writeBufferBytes: 65_536, compression };
  const open = hasChunks ? openChunkStore : openStore;
  const store = await open(directory, { options });
  for (let i = 0; i < 320; i++) {
    const values = { a: i, b: Math.sin(i), c: 1, [`d${i % 7}`]: i };
    await store.write(hostIds.map((hostId) => report(hostId, t0 + i * 15_000, values)));
    if (i === 200 || i === 300) await flushAll(store);
  }
  await store.close();
  // Moves LevelDB's log to a table.
  await (await open(directory, { options })).close();
  return directory;
}

interface Flips {
  readonly pattern: string;
  readonly flips: number;
  /** Selects directory format 2, which has chunks in LevelDB instead of segments. Default true. */
  readonly hasChunks?: boolean;
  readonly compression?: boolean;
  /** The store's option of the same name; 0 leaves chunks to `verify`. */
  readonly openCheckBytes?: number;
}

/** Flips one bit at a time in a child process, which LevelDB may abort, and counts the outcomes. */
async function outcomesOf({
  pattern,
  flips,
  hasChunks = true,
  compression = true,
  openCheckBytes = 64 * 1024 * 1024,
}: Flips): Promise<Record<string, number>> {
  const work = {
    directory: await written(compression, hasChunks),
    scratch: await temporaryDirectory(),
    hostIds,
    pattern,
    flips: seededCount(flips, 3 * flips),
    hasChunks,
    seed: Number(process.env.SEED ?? 5),
    options: { writeBufferBytes: 65_536, compression, openCheckBytes },
    nowMs: t0,
  };
  const child = spawn(
    process.execPath,
    ["--conditions=@mon/source", join(import.meta.dirname, "flip-child.ts"), JSON.stringify(work)],
    { stdio: ["ignore", "pipe", "pipe"] },
  );
  const [lines, reason] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]);
  const told = lines.trim().split("\n");
  expect({
    code: child.exitCode,
    signal: child.signalCode,
    reason,
    last: child.exitCode === 0 ? "" : told.at(-1),
  }).toEqual({ code: 0, signal: null, reason: "", last: "" });
  const outcomes: Record<string, number> = {};
  for (const line of told) {
    const { outcome } = JSON.parse(line);
    if (/silence|wrong|refused/.test(outcome)) expect.fail(line);
    if (outcome !== undefined) outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
  }
  return outcomes;
}

// In every case the damage must be reported and the rest served: no wrong value, no silent loss and no crash.
const kinds: readonly (readonly [string, Flips, readonly string[]])[] = [
  [
    "a table that opening verifies",
    { pattern: "^\\d+\\.ldb$", flips: 14 },
    ["named", "whole, named", "whole"],
  ],
  [
    "a table without compression",
    { pattern: "^\\d+\\.ldb$", flips: 14, compression: false },
    ["named", "whole, named", "whole"],
  ],
  [
    "a table whose chunks are left to a verification",
    { pattern: "^\\d+\\.ldb$", flips: 14, compression: false, openCheckBytes: 0 },
    ["named", "whole, named", "whole"],
  ],
  ["MANIFEST", { pattern: "^MANIFEST", flips: 9 }, ["whole, named"]],
  ["CURRENT", { pattern: "^CURRENT$", flips: 8 }, ["whole, named"]],
  ["LevelDB's log", { pattern: "^\\d+\\.log$", flips: 6 }, ["named", "whole, named", "whole"]],
  ["the journal", { pattern: "^journal", flips: 9 }, ["named", "whole, named", "whole"]],
  [
    "the journal of a store with segments",
    { pattern: "^journal", flips: 9, hasChunks: false },
    ["named", "whole, named", "whole"],
  ],
  [
    "a table that lists segments",
    { pattern: "^\\d+\\.ldb$", flips: 6, hasChunks: false },
    ["named", "whole, named", "whole"],
  ],
  ["HIGHWATER and the lock", { pattern: "^(HIGHWATER|lock.*)$", flips: 4 }, ["whole, named", "whole"]],
];

it.runIf(isFull).each(kinds)(
  "serves all but what a flipped bit was in, and names that, whichever byte of %s it is (P7)",
  async (_, flips, expected) => {
    const outcomes = await outcomesOf(flips);
    expect(Object.keys(outcomes).filter((outcome) => !expected.includes(outcome))).toEqual([]);
    expect(Object.keys(outcomes)).not.toEqual([]);
  },
);
