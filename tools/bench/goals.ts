import { atLeast, atMost, type Goal } from "./goal.ts";
import { type BenchResults, type CaseResult, type CaseSummary, summarize } from "./results.ts";

/** Returns the goals for which a run has measurements. */
export function goalsOf({ cases, corpus, loop }: BenchResults): Goal[] {
  const of = (name: string): CaseResult | undefined =>
    cases.find((one) => one.case.batchSize === 100 && one.case.target.name === name);
  const against = (name: string): CaseSummary | undefined => {
    const own = of(name);
    const rivals = [of("connect"), of("victoria-metrics"), of("redis-ioredis")] as const;
    return own && summarize(own, rivals[0], corpus.samples, rivals[1], rivals[2]);
  };
  const broker = against("broker");
  const onRedis = against("redis-broker");
  const turns = loop?.phases.flatMap(({ windows }) => windows.map(({ delay }) => delay.cpuMaxMs)) ?? [];
  const all: [goal: typeof atLeast, what: string, bound: number, found: number | undefined][] = [
    [atMost, "CPU of a report in batches of 100, × bare Connect", 0.8, broker?.ratios?.cpu],
    [atLeast, "samples/s in batches of 100, × VictoriaMetrics", 1, broker?.rateToVictoria],
    [atLeast, "reports/s on Redis in batches of 100, × ioredis", 6, onRedis?.rateToIoredis],
    [
      atMost,
      "longest turn of the main loop, ms of CPU",
      20,
      turns.length === 0 ? undefined : Math.max(...turns),
    ],
  ];
  return all.flatMap(([goal, what, bound, found]) => (found === undefined ? [] : [goal(what, bound, found)]));
}
