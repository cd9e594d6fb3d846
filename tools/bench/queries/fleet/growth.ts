/** Compares a broker that holds the fleet with brokers that hold more: more hosts, more days, or series that no question selects. */
import fs from "node:fs";
import path from "node:path";
import type { SeriesSource } from "@mon/promql";
import { memoryBytes } from "../../cpu-time.ts";
import { twoDigits, whole } from "../../figures.ts";
import { cpuSecondsUntilIdle } from "../../idle.ts";
import { markdownTable } from "../../table.ts";
import { type MonServer, startMon } from "../servers.ts";
import { referenceValues, sourceOf, type Values } from "./answers.ts";
import { load } from "./load.ts";
import { type Question, questionsOf } from "./questions.ts";
import { type LoadCost, loadCost, type Timing, timeInTurns, urlOf } from "./run.ts";
import { type Fleet, seriesPerHost } from "./workload.ts";

const MiB = 1_048_576;
/** The periodic work for thousands of hosts stays below this share of a core, whereas a merge takes a whole one. */
const idleCores = 0.3;

/** Each size multiplies the fleet's hosts and scrapes, and adds copies of its series under other names. */
const sizes = {
  fleet: { title: "the fleet", hosts: 1, scrapes: 1, unrelatedCopies: 0 },
  copy: { title: "a copy of it", hosts: 1, scrapes: 1, unrelatedCopies: 0 },
  days: { title: "10 × the days", hosts: 1, scrapes: 10, unrelatedCopies: 0 },
  hosts: { title: "10 × the hosts", hosts: 10, scrapes: 1, unrelatedCopies: 0 },
  unrelated: { title: "4 × as many unrelated series", hosts: 1, scrapes: 1, unrelatedCopies: 4 },
} as const;

type Size = keyof typeof sizes;
export type Growth = Exclude<Size, "fleet" | "copy">;

export function isGrowth(name: string): name is Growth {
  return name !== "fleet" && name !== "copy" && Object.hasOwn(sizes, name);
}

/** What to run. */
export interface GrowthRun {
  readonly fleet: Fleet;
  readonly growths: readonly Growth[];
  readonly rounds: number;
  readonly settings: readonly string[];
  /** The folder of the data directories. Those that an earlier run has loaded completely are used again. */
  readonly parent: string;
  readonly progress: (text: string) => void;
}

/** A data directory that holds a whole history. */
interface Loaded {
  readonly fleet: Fleet;
  readonly cost: LoadCost;
}

interface CheckedQuestion extends Question {
  readonly references: readonly Values[];
  /** The number of samples that its selectors cover. */
  readonly samples: number;
}

interface Outcome extends Loaded {
  readonly size: Size;
  readonly answers: readonly (Timing & { readonly samples: number })[];
  /** The peak of resident memory while the broker answered the questions. */
  readonly residentBytesMax: number;
}

/** Loads each size into its own broker, restarts them, and asks the questions. @throws when a value is wrong */
export async function runGrowth(run: GrowthRun): Promise<string> {
  const chosen: Size[] = ["fleet", "copy", ...run.growths];
  const base = await loadOnce(run, "fleet", run.fleet.endMs);
  fs.rmSync(folderOf(run, "copy"), { recursive: true, force: true });
  fs.cpSync(folderOf(run, "fleet"), folderOf(run, "copy"), { recursive: true });
  const loaded = [base, base];
  // All histories end at the same time, also if an earlier run has loaded the first.
  for (const size of run.growths) loaded.push(await loadOnce(run, size, base.fleet.endMs));

  await using stack = new AsyncDisposableStack();
  const servers: MonServer[] = [];
  for (const size of chosen) servers.push(stack.use(await startMon(folderOf(run, size), run.settings)));
  run.progress("computing the reference answers");
  const questions = await Promise.all(loaded.map(({ fleet }) => checkedQuestionsOf(fleet)));
  run.progress("waiting until the brokers have verified their data");
  // The verification takes too little CPU time to count as work, and only the large brokers would still run it during the questions.
  await Promise.all(servers.map((server) => server.verified()));
  await Promise.all(servers.map(({ pid }) => cpuSecondsUntilIdle([pid], idleCores)));
  // Resets the peak of resident memory, so that it does not include the replay of the journal.
  for (const { pid } of servers) fs.writeFileSync(`/proc/${pid}/clear_refs`, "5");

  const timings: Timing[][] = [];
  for (const [at, { name }] of questions[0]!.entries()) {
    run.progress(`asking for ${name}`);
    const visits = servers.map((server, i) => ({ ...questions[i]![at]!, server, tolerance: 1e-9 }));
    const answers = await timeInTurns(visits, run.rounds);
    const wrong = chosen.find((_, i) => answers[i]!.difference.different > 0);
    if (wrong !== undefined) throw new Error(`"${name}" returned wrong values with ${sizes[wrong].title}`);
    timings.push(answers);
  }
  const outcomes = chosen.map(
    (size, i): Outcome => ({
      ...loaded[i]!,
      size,
      answers: timings.map((answers, at) => ({ ...answers[i]!, samples: questions[i]![at]!.samples })),
      residentBytesMax: memoryBytes(servers[i]!.pid, "VmHWM"),
    }),
  );
  return render(run, outcomes);
}

function folderOf({ parent, fleet }: GrowthRun, size: Size): string {
  return path.join(parent, `${size}-${fleet.hosts}x${fleet.scrapes}`);
}

async function loadOnce(run: GrowthRun, size: Size, endMs: number): Promise<Loaded> {
  const folder = folderOf(run, size);
  const record = `${folder}.json`;
  if (fs.existsSync(record)) return JSON.parse(fs.readFileSync(record, "utf8"));
  if (fs.existsSync(folder)) throw new Error(`${folder} was not loaded completely: remove it`);
  const { title, hosts, scrapes, unrelatedCopies } = sizes[size];
  const fleet = { ...run.fleet, hosts: hosts * run.fleet.hosts, scrapes: scrapes * run.fleet.scrapes, endMs };
  run.progress(`loading ${title}`);
  await using server = await startMon(folder, run.settings);
  await load(urlOf(server), fleet, unrelatedCopies);
  const loaded = { fleet, cost: await loadCost(server, folder, idleCores) };
  fs.writeFileSync(record, JSON.stringify(loaded));
  return loaded;
}

/** Returns the questions about a fleet with their reference answers. */
export async function checkedQuestionsOf(fleet: Fleet): Promise<CheckedQuestion[]> {
  const source = sourceOf(fleet);
  const checked: CheckedQuestion[] = [];
  for (const question of questionsOf(fleet)) {
    let samples = 0;
    const counting: SeriesSource = {
      async *select(selection) {
        for await (const batch of source.select(selection)) {
          for (const { values } of batch) samples += values.length;
          yield batch;
        }
      },
    };
    const references = await Promise.all(
      question.requests.map((request) => referenceValues(counting, request)),
    );
    checked.push({ ...question, references, samples });
  }
  return checked;
}

function render({ fleet, rounds }: GrowthRun, outcomes: readonly Outcome[]): string {
  const [base, ...larger] = outcomes as [Outcome, ...Outcome[]];
  const titles = outcomes.map(({ size }) => sizes[size].title);
  const times = (own: number, other: number): string => `${twoDigits(own / other)} ×`;
  const timeRows = questionsOf(fleet).map(({ name }, at) => {
    const { medianMs, samples } = base.answers[at]!;
    const others = larger.map(({ answers }) => answers[at]!);
    return [
      name,
      `${medianMs.toFixed(1)} ms (${whole(samples)})`,
      ...others.map((other) => `${times(other.medianMs, medianMs)} (${times(other.samples, samples)})`),
    ];
  });
  const costRow = (title: string, pick: (outcome: Outcome) => number): string[] => [
    title,
    whole(pick(base)),
    ...larger.map((outcome) => times(pick(outcome), pick(base))),
  ];
  const hours = (fleet.scrapes * fleet.intervalMs) / 3_600_000;
  return [
    `The [fleet](fleet.md) has ${fleet.hosts} hosts with ${seriesPerHost} series each, scraped every ${fleet.intervalMs / 1_000} s for ${hours} h. Each column is a broker that got its`,
    "history by remote write, merged it, and was restarted. Result caches are off, and no host reports. Ratios refer to the first column.",
    "The second broker has a copy of the first one's data, so its ratios show the noise of the measurement.",
    "",
    markdownTable(["time (samples selected)", ...titles], timeRows),
    "",
    `Times are medians of ${rounds} rounds, each of which asks the brokers in turn. Over more than two days, the first four questions use`,
    "a step and a window of one hour instead of five minutes. All values equal those of the PromQL engine on the generated samples.",
    "",
    markdownTable(
      ["resources", ...titles],
      [
        costRow("peak resident MiB during the questions", ({ residentBytesMax }) => residentBytesMax / MiB),
        costRow("peak resident MiB during loading", ({ cost }) => cost.residentBytesMax / MiB),
      ],
    ),
  ].join("\n");
}
