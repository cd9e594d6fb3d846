import { LevelStore } from "../src/index.ts";
import { type Corpus, inDirectory, measure } from "./corpus.ts";

/** The cost per report, including flushes and merges, in a store that already holds `stored` reports. */
export interface GrowthStage {
  readonly stored: number;
  readonly cpuUs: number;
  readonly perSecond: number;
  /** How long opening takes in the end. */
  readonly openMs: number;
  readonly bytesPerReport: number;
}

const batch = 500;
/** The number of reports measured in each stage. It exceeds the journal's size, so each stage includes a flush. */
const measured = 100_000;

/** Measures the same work in stores that have a thousand reports, ten thousand, and so on up to `storedMax`. */
export async function growth(corpus: Corpus, parent: string, storedMax: number): Promise<GrowthStage[]> {
  // This stage is not counted: it warms up the compiler.
  await stageOf(corpus, parent, 1_000);
  const stages: GrowthStage[] = [];
  for (let stored = 1_000; stored <= storedMax; stored *= 10)
    stages.push(await stageOf(corpus, parent, stored));
  return stages;
}

function stageOf(corpus: Corpus, parent: string, stored: number): Promise<GrowthStage> {
  return inDirectory(parent, async (directory) => {
    const store = new LevelStore({ directory, now: Date.now });
    await store.open();
    const write = async (first: number, count: number): Promise<void> => {
      for (let n = 0; n < count; n += batch) await store.write(corpus.reports(first + n, batch));
      // Flush everything, including a generation that is not full.
      await store.pack(Number.MAX_SAFE_INTEGER);
    };
    await write(0, stored);
    const { ms, cpuUs } = await measure(() => write(stored, measured));
    const { bytes } = await store.stats();
    await store.close();
    const again = new LevelStore({ directory, now: Date.now });
    const { ms: openMs } = await measure(() => again.open());
    await again.close();
    return {
      stored,
      cpuUs: cpuUs / measured,
      perSecond: (1_000 * measured) / ms,
      openMs,
      bytesPerReport: bytes / (stored + measured),
    };
  });
}
