import type { Clock } from "@mon/base/internal";
import { InvalidInputError } from "@mon/base/internal";
import type { Host, HostRecord } from "@mon/hostmgr/hosts";
import { recordOf } from "@mon/hostmgr/internal";
import { decodeHosts, encodeHosts } from "@mon/shared-state";
import type { HostWatch } from "./host-watch.ts";

type Hosts = Pick<HostWatch, "hosts" | "see" | "relabel" | "maintain">;
type Step = () => Promise<unknown>;

/** The number of hosts that are restored concurrently. */
const batchSize = 200;

/**
 * Saves what operators have entered about hosts in backups: registrations, labels and maintenance. Everything else is learned again
 * from reports, scans and the host file. The document has the format of a standalone broker's `hosts.jsonl`.
 */
export class HostBackup {
  readonly name = "hosts";
  readonly #watch: Hosts;
  readonly #clock: Pick<Clock, "now">;

  constructor(watch: Hosts, clock: Pick<Clock, "now">) {
    this.#watch = watch;
    this.#clock = clock;
  }

  save(): string | undefined {
    const records: HostRecord[] = [];
    for (const host of this.#watch.hosts) {
      const labels = givenLabels(host);
      const isLabelled = labels.size > 0 && !host.sources.has("file");
      if (host.sources.has("api") || isLabelled || host.maintenance !== undefined)
        records.push(recordOf({ ...host, labels, profile: undefined }));
    }
    return encodeHosts(records);
  }

  /** Adds the registrations, labels and maintenance that hosts lack. @returns the number of such hosts */
  async restore(saved: string, { dryRun }: { readonly dryRun: boolean }): Promise<number> {
    const known = new Map(Array.from(this.#watch.hosts, (host) => [host.key, host]));
    const taken = new Set([...known.values()].flatMap(({ addresses }) => addresses));
    const changes = decodeHosts(saved)
      .map((record) => this.#stepsFor(record, known.get(record.key), taken))
      .filter((steps) => steps.length > 0);
    const apply = async (steps: readonly Step[]): Promise<void> => {
      for (const step of steps) await step();
    };
    if (!dryRun) for (const batch of batchesOf(changes)) await Promise.all(batch.map(apply));
    return changes.length;
  }

  /** @param taken - the addresses that hosts have now, which a restore does not change */
  #stepsFor(record: HostRecord, host: Host | undefined, taken: ReadonlySet<string>): Step[] {
    const { key, labels, maintenance } = record;
    const sources = record.sources.filter(({ source }) =>
      host === undefined ? source !== "file" : source === "api" && !host.sources.has("api"),
    );
    const addresses = host?.addresses.length
      ? host.addresses
      : record.addresses.filter((address) => !taken.has(address));
    const isNamed = record.hostId !== undefined || addresses.length > 0;
    if (!isNamed || (host === undefined && sources.length === 0)) return [];
    const steps: Step[] = sources.map((source) => () => this.#see({ ...record, addresses }, source));
    if (labels.size > 0 && (host === undefined || givenLabels(host).size === 0))
      steps.push(() => this.#watch.relabel(key, labels));
    const isInMaintenance =
      maintenance !== undefined && (maintenance.untilMs ?? Infinity) > this.#clock.now();
    if (isInMaintenance && host?.maintenance === undefined)
      steps.push(() => this.#watch.maintain(key, maintenance));
    return steps;
  }

  /** A lease begins again, so that its holder has time to renew it. */
  async #see({ key, hostId, addresses }: HostRecord, source: HostRecord["sources"][number]): Promise<void> {
    for (const address of addresses.length === 0 ? [undefined] : addresses) {
      const seen = await this.#watch.see({ ...source, hostId, address, atMs: this.#clock.now() });
      if (seen === undefined)
        throw new InvalidInputError(`cannot restore ${key}: the limit of watched hosts is reached`);
    }
  }
}

/** Returns a host's labels without those that were derived from its series. */
function givenLabels({ labels, profile }: Host): ReadonlyMap<string, string> {
  return new Map([...labels].filter(([name]) => !profile?.labelNames.includes(name)));
}

function batchesOf<Item>(items: readonly Item[]): Item[][] {
  return Array.from({ length: Math.ceil(items.length / batchSize) }, (_, i) =>
    items.slice(i * batchSize, (i + 1) * batchSize),
  );
}
