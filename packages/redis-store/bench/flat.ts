import type { Findings } from "./findings.ts";
import { atMost } from "./goal.ts";
import { table } from "./measure.ts";
import { type Extent, interleaved, median, spread } from "./rounds.ts";
import type { BenchServer } from "./server.ts";
import { Stock } from "./stock.ts";

/** The allowed ratio of a report's cost in the largest store to that in the smallest. It equals the noise of an idle machine. */
const growthMax = 1.25;

/** This benchmark runs three times as many rounds as the others, because a round takes only milliseconds. */
const roundsPerRound = 3;

/** Measures whether the cost of writing and reading a report grows with the amount of stored data. */
export async function benchFlat(_server: BenchServer, extent: Extent): Promise<Findings> {
  const counts = extent.isQuick ? [1_000, 10_000] : [1_000, 100_000, 1_000_000];
  const often = { ...extent, rounds: roundsPerRound * extent.rounds };
  const flushes = extent.isQuick ? 2 : 10;
  await using stack = new AsyncDisposableStack();
  const stocks = new Map<string, Stock>();
  for (const count of counts) stocks.set(count.toLocaleString("en"), stack.use(await Stock.of(count)));
  const eachInTurn = (work: (stock: Stock) => Promise<number>): Promise<Record<string, number[]>> =>
    interleaved(often, Object.fromEntries([...stocks].map(([name, stock]) => [name, () => work(stock)])));
  const written = await eachInTurn((stock) => stock.write(flushes));
  const read = await eachInTurn((stock) => stock.read());
  const names = [...stocks.keys()];
  const [fewest = "", most = ""] = [names[0], names.at(-1)];
  // Ratios are computed within each round, so that changes of the machine's load cancel out.
  const growthOf = (costs: Record<string, number[]>): number =>
    median(costs[most]!.map((cost, round) => cost / costs[fewest]![round]!));
  return {
    table: table(
      ["100 hosts, 10 metrics; µs a report", "written", "read, newest 10"],
      names.map((name) => [`${name} reports stored before`, spread(written[name]!), spread(read[name]!)]),
    ),
    goals: [
      atMost(
        `cost of a write with ${most} reports stored, × that with ${fewest}`,
        growthMax,
        growthOf(written),
      ),
      atMost(`cost of a read with ${most} reports stored, × that with ${fewest}`, growthMax, growthOf(read)),
    ],
  };
}
