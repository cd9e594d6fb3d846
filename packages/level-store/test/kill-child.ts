/**
 * A process that writes numbered reports until it is killed. The first number is an argument and at least a million. It prints
 * each number after the write is acknowledged. Meanwhile it packs, and trims much older reports.
 */
import { LevelStore } from "../src/index.ts";
import { report } from "./contents.ts";
import { keepsChunks } from "./unconverted-chunks.ts";

const [directory, first, layout] = process.argv.slice(2);
keepsChunks.set(directory!, () => layout === "chunks");
const store = new LevelStore({
  directory: directory!,
  now: Date.now,
  options: {
    generationBytes: 20_000,
    writeBufferBytes: 65_536,
    maxBatchBytes: 2_000,
  },
});
await store.open();
let next = Number(first);

async function writeOn(): Promise<never> {
  for (;;) {
    const numbers = Array.from({ length: 7 }, () => next++);
    const fates = await store.write(
      numbers.map((n) => report(`h${n % 3}`, n * 60_000, { n, [`m${n % 50}`]: n })),
    );
    const acked = numbers.filter((_, i) => fates[i]!.status === "stored");
    // The write is synchronous, so printed numbers have left the process, and a slow reader slows it down.
    process.stdout.write(`${acked.join("\n")}\n`);
  }
}

/** Packs continuously while the other loops write. */
async function packOn(): Promise<never> {
  for (;;) await store.pack(next * 60_000);
}

async function trimOn(): Promise<never> {
  for (let n = 0; ; n = (n + 1) % 1_000) {
    await store.write([report(`old-${n % 5}`, n, { old: n, [`old_${n % 20}`]: n })]);
    if (n % 10 === 9) await store.trim(10 * 3_600_000);
  }
}

await Promise.all([...Array.from({ length: 4 }, writeOn), packOn(), trimOn()]);
