import { expect, it } from "vitest";
import { createBackup } from "../backup/create-backup.ts";
import { restoreBackup } from "../backup/restore-backup.ts";
import { blockMs, blockStart } from "../fragment/block.ts";
import { type Fragment, fragmentId } from "../fragment/fragment.ts";
import type { Matcher, MatchType } from "../matcher/matcher.ts";
import { MemoryStore } from "../memory-store.ts";
import { Kind, type Sample } from "../sample/sample.ts";
import { allTime } from "../sample/time-range.ts";
import type { MetricStore } from "../store.ts";
import {
  collect,
  contentsOf,
  createRandom,
  doubleClasses,
  readBits,
  report,
  type Subject,
  sampleOfBits,
  selectedBits,
  seriesKeys,
  t0,
  writeTo,
} from "./subject.ts";

const hostIds = ["a", "a.b", "a-1", "b"];
const stepsPerRun = 16;

/** The metric names of a host's programs. There are more programs than a catalogue keeps series lists, and some overlap. */
const programs: readonly (readonly string[])[] = Array.from({ length: 12 }, (_, i) =>
  i < 6 ? [`m${i}`, `n${i}`] : ["shared", `m${i % 6}`, `own_${i}`],
);

/** The metrics whose series have a label `instance`, as scraped ones do. Some programs have only those, and some have both kinds. */
const scraped = /^(m[0-3]|n[0-2]|n5|own_[67])$/;

/** Compares a store with `MemoryStore` on random sequences of operations. */
export function modelClaims(subject: Subject): void {
  const { seed, histories } = subject;

  it(`equals a store in memory after any steps of writing, packing, trimming, deleting, moving${subject.canReopen ? " and reopening" : ""}`, async () => {
    for (let run = 0; run < histories; run++) {
      const history = new History(subject, seed + run);
      try {
        await history.live();
      } catch (error) {
        throw new Error(`with seed ${seed + run}, after:\n${history.steps.join("\n")}`, { cause: error });
      }
    }
  }, 1_800_000);
}

/** One random run: the store, the model that it is compared with, and the steps applied to both. */
class History {
  readonly steps: string[] = [];
  readonly #subject: Subject;
  readonly #random: () => number;
  #store!: MetricStore;
  #model: MemoryStore = new MemoryStore();
  /** The trim cutoff. Like a broker, the test writes nothing older. */
  #trimmedMs = t0;
  readonly #written: Fragment[] = [];
  /** The samples that a partition had under each of its fingerprints. */
  readonly #fingerprinted = new Map<string, unknown>();
  #hasDeleted = false;
  /** A packed block has one kind for each series. Its export may therefore have the kind of a sample that was deleted. */
  #mayHaveDeletedKinds = false;

  constructor(subject: Subject, seed: number) {
    this.#subject = subject;
    this.#random = createRandom(seed);
  }

  async live(): Promise<void> {
    await this.#model.open();
    this.#store = await this.#subject.open();
    for (let i = 0; i < stepsPerRun; i++) {
      await this.#step();
      await this.#compareFingerprints();
      if (this.#chance(0.3)) await this.#compare();
    }
    await this.#compare();
    await this.#compareRestored();
  }

  #step(): Promise<void> {
    const steps: readonly [weight: number, step: () => Promise<void>][] = [
      [6, () => this.#write()],
      [2, () => this.#writeAtOnce()],
      [1, () => this.#repeat()],
      [3, () => this.#pack()],
      [1, () => this.#trim()],
      [this.#store.deleteSamples === undefined ? 0 : 3, () => this.#delete()],
      [1, () => this.#move()],
      [1, () => this.#importOwn()],
      [1, () => this.#describe()],
      [this.#subject.canReopen ? 2 : 0, () => this.#reopen()],
    ];
    let at = this.#random() * steps.reduce((sum, [weight]) => sum + weight, 0);
    for (const [weight, step] of steps) {
      at -= weight;
      if (at < 0) return step();
    }
    return this.#write();
  }

  async #write(): Promise<void> {
    const fragments = this.#fragments();
    this.#note(`write ${fragments.map(describe).join(", ")}`);
    await writeTo(this.#store, fragments);
    await this.#model.write(fragments);
  }

  /** Writes, packs and reads at the same time. */
  async #writeAtOnce(): Promise<void> {
    const fragments = [...this.#fragments(), ...this.#fragments()];
    const closedMs = this.#instant();
    this.#note(`at once: pack before ${closedMs - t0}, write ${fragments.map(describe).join(", ")}`);
    const store = this.#store;
    await Promise.all([
      ...fragments.map((fragment) => writeTo(store, [fragment])),
      store.pack(closedMs),
      readBits(store, { hostId: "a", startMs: 0, endMs: 2 * t0 }),
    ]);
    await this.#model.write(fragments);
  }

  async #repeat(): Promise<void> {
    const fragments = this.#written.filter(
      ({ timestampMs }) => timestampMs >= this.#trimmedMs && this.#chance(0.3),
    );
    this.#note(`write again ${fragments.map(describe).join(", ")}`);
    await writeTo(this.#store, fragments);
    await this.#model.write(fragments);
  }

  async #pack(): Promise<void> {
    const closedMs = this.#instant() + 2 * blockMs;
    this.#note(`pack before ${closedMs - t0}`);
    await this.#store.pack(closedMs);
  }

  async #trim(): Promise<void> {
    this.#trimmedMs += Math.floor(this.#random() * 2 * blockMs);
    this.#note(`trim before ${this.#trimmedMs - t0}`);
    await this.#settleCounts();
    expect(await this.#store.trim(this.#trimmedMs)).toEqual(await this.#model.trim(this.#trimmedMs));
    this.#mayHaveDeletedKinds ||= this.#subject.retiresSeries;
  }

  /** Makes a store that retires series look up those that have resumed, and retire more. */
  async #settleCounts(): Promise<void> {
    if (this.#subject.retiresSeries) await this.#store.pack(allTime.endMs);
  }

  /** Deletes while the store packs. */
  async #delete(): Promise<void> {
    const names: Matcher = { label: "__name__", type: "=~", value: this.#pick([".+", "m.*", "shared|n1"]) };
    const hosts: Matcher = { label: "__host__", type: this.#pick(["=", "!="]), value: this.#pick(hostIds) };
    const [startMs, endMs] = [this.#instant(), this.#instant()].sort((a, b) => a - b) as [number, number];
    const deletion = {
      selectors: this.#pick([[[names]], [[names, hosts]], [[names], [hosts]]]),
      range: this.#pick([allTime, { startMs, endMs }, { ...allTime, startMs }]),
    };
    const packs = this.#chance(0.5);
    this.#note(`${packs ? "pack and " : ""}delete ${JSON.stringify(deletion)}`);
    await Promise.all([packs && this.#store.pack(endMs + 2 * blockMs), this.#store.deleteSamples!(deletion)]);
    await this.#model.deleteSamples(deletion);
    this.#hasDeleted = true;
    if (!this.#subject.retiresSeries) return;
    this.#mayHaveDeletedKinds = true;
    await Promise.all([this.#store.trim(this.#trimmedMs), this.#model.trim(this.#trimmedMs)]);
  }

  /** Exports everything into new stores, and continues with those. */
  async #move(): Promise<void> {
    this.#note("export all, import into a new store");
    const store = await this.#subject.open();
    const model = new MemoryStore();
    await model.open();
    await moveAll(this.#store, store);
    await moveAll(this.#model, model);
    this.#store = store;
    this.#model = model;
    this.#mayHaveDeletedKinds ||= this.#hasDeleted;
  }

  async #importOwn(): Promise<void> {
    this.#note("export all, import into the same store");
    await moveAll(this.#store, this.#store);
    await moveAll(this.#model, this.#model);
  }

  async #describe(): Promise<void> {
    const hostId = this.#pick(hostIds);
    const metadata = { [this.#pick(["os", "agent"])]: String(this.#random()) };
    this.#note(`set metadata of ${hostId}`);
    await this.#store.setMetadata(hostId, metadata);
    await this.#model.setMetadata(hostId, metadata);
  }

  async #reopen(): Promise<void> {
    this.#note("close and open again");
    this.#store = await this.#subject.reopen(this.#store);
  }

  async #compareFingerprints(): Promise<void> {
    if (this.#store.fingerprints === undefined) return;
    for (const partition of await collect(this.#model.partitions())) {
      const { hostId, blockStartMs: startMs } = partition;
      const [fingerprint] = await this.#store.fingerprints([partition]);
      if (fingerprint === undefined) continue;
      const key = `${hostId} ${startMs} ${fingerprint}`;
      const samples = await readBits(this.#model, { hostId, startMs, endMs: startMs + blockMs - 1 });
      expect(samples).toEqual(this.#fingerprinted.get(key) ?? samples);
      this.#fingerprinted.set(key, samples);
    }
  }

  async #compareRestored(): Promise<void> {
    if (this.#store.exportChunks === undefined) return;
    this.#note("back up as chunks, restore into a new store");
    const backup = await collect(createBackup(this.#store, { createdAtMs: t0, monVersion: "" }));
    const store = await this.#subject.open();
    await restoreBackup(store, backup, { keepFromMs: 0 });
    for (const hostId of hostIds) {
      const request = { hostId, startMs: 0, endMs: 2 * t0 };
      expect(await readBits(store, request)).toEqual(await readBits(this.#model, request));
    }
  }

  async #compare(): Promise<void> {
    await this.#settleCounts();
    const contents = [await contentsOf(this.#store, hostIds), await contentsOf(this.#model, hostIds)];
    const [actual, expected] = this.#mayHaveDeletedKinds ? contents.map(withoutKinds) : contents;
    expect(actual).toEqual(expected);
    const hostId = this.#pick(hostIds);
    const [startMs, endMs] = [this.#instant(), this.#instant()].sort((a, b) => a - b) as [number, number];
    const request = { hostId, startMs, endMs };
    expect(await readBits(this.#store, request)).toEqual(await readBits(this.#model, request));
    const type = this.#pick<MatchType>(["=~", "!~"]);
    const selector = {
      matchers: [
        {
          label: "__name__",
          type,
          value: this.#pick(["m.*", "shared|n1", "o.+[79]"]),
        },
      ],
    };
    expect(await seriesKeys(this.#store, selector)).toEqual(await seriesKeys(this.#model, selector));
    const samples = { ...selector, range: { startMs, endMs } };
    expect(await selectedBits(this.#store, samples)).toEqual(await selectedBits(this.#model, samples));
  }

  #fragments(): Fragment[] {
    const fragments = Array.from({ length: 1 + Math.floor(this.#random() * 8) }, () => {
      const program = Math.floor(this.#random() * programs.length);
      return report(this.#pick(hostIds), this.#instant(), ...this.#samples(programs[program]!));
    });
    this.#written.push(...fragments);
    return fragments;
  }

  #samples(names: readonly string[]): Sample[] {
    return names.map((name) => {
      const flags = this.#chance(0.1) ? 1 : 0;
      const kind = this.#chance(0.05) ? Kind.gauge : Kind.counter;
      const labels = scraped.test(name) ? [{ name: "instance", value: "i" }] : [];
      return { ...sampleOfBits(name, this.#pick(doubleClasses), flags), kind, labels };
    });
  }

  /** Picks a timestamp within four hours after the trim cutoff, often one that collides with others or is on a block boundary. */
  #instant(): number {
    if (this.#chance(0.3)) return this.#trimmedMs + blockMs * Math.floor(this.#random() * 4);
    const instant = this.#trimmedMs + Math.floor(this.#random() * 4 * blockMs);
    if (this.#chance(0.7)) return instant;
    const edge = blockStart(this.#pick(hostIds), instant) + this.#pick([0, blockMs - 1]);
    return Math.max(edge, this.#trimmedMs);
  }

  #chance(probability: number): boolean {
    return this.#random() < probability;
  }

  #pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.#random() * items.length)]!;
  }

  #note(step: string): void {
    this.steps.push(step);
  }
}

function describe(fragment: Fragment): string {
  return `${fragment.hostId}@${fragment.timestampMs - t0}#${fragmentId(fragment).slice(0, 4)}`;
}

function withoutKinds(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(withoutKinds);
  const fields = Object.entries(value).filter(([name]) => name !== "kind");
  return Object.fromEntries(fields.map(([name, field]) => [name, withoutKinds(field)]));
}

async function moveAll(from: MetricStore, to: MetricStore): Promise<void> {
  for (const partition of await collect(from.partitions())) {
    // Collect the export first, because the source and the target may be the same store.
    const fragments = await collect(from.exportPartition(partition));
    async function* exported(): AsyncIterable<Fragment> {
      yield* fragments;
    }
    const receipt = await to.importPartition(partition, exported());
    expect(receipt).toEqual({ fragments: fragments.length, durability: to.durability });
  }
}
