import fs from "node:fs";
import path from "node:path";
import { referenceValues, sourceOf, type Values } from "../queries/fleet/answers.ts";
import { requestsOf, sendAll } from "../queries/fleet/load.ts";
import { type LoadCost, loadCost, urlOf } from "../queries/fleet/run.ts";
import type { Fleet } from "../queries/fleet/workload.ts";
import { type QueryServer, startMon, startVictoriaMetrics } from "../queries/servers.ts";
import { fleetOf, type HistoryName, questionsOf, scrapesPerRequestOf } from "./workload.ts";

export type ServerName = "mon" | "victoria-metrics";

/** What loading has cost, and whether an earlier command measured it. */
export interface Load extends LoadCost {
  readonly isReused: boolean;
}

/** A history in a folder. The folder keeps each server's data, the cost of loading it, and the expected values, for later commands. */
export class History {
  readonly fleet: Fleet;
  readonly #folder: string;

  constructor(parent: string, name: HistoryName) {
    this.#folder = path.join(parent, name);
    fs.mkdirSync(this.#folder, { recursive: true });
    this.fleet = this.#read<Fleet>("fleet") ?? this.#write("fleet", fleetOf(name, Date.now()));
  }

  /** Starts a server with its default limits, and without its cache of results. */
  start(server: ServerName): Promise<QueryServer> {
    const folder = path.join(this.#folder, server);
    return server === "mon"
      ? startMon(folder, ["query.cacheBytesMax=0", "store.retentionMs=400d"])
      : startVictoriaMetrics(folder, ["-search.disableCache", "-retentionPeriod=400d"]);
  }

  /** Makes the next {@link load} start with an empty server. */
  forget(server: ServerName): void {
    fs.rmSync(this.#fileOf(server), { force: true });
  }

  /** Loads the servers that lack the history, one after the other, and waits until their background work has ended. */
  async load(servers: readonly ServerName[], progress: (text: string) => void): Promise<Load[]> {
    await using stack = new AsyncDisposableStack();
    const loads: Promise<Load>[] = [];
    for (const name of servers) {
      const kept = this.#read<LoadCost>(name);
      if (kept !== undefined) {
        loads.push(Promise.resolve({ ...kept, isReused: true }));
        continue;
      }
      const folder = path.join(this.#folder, name);
      progress(`loading ${folder}`);
      fs.rmSync(folder, { recursive: true, force: true });
      const server = stack.use(await this.start(name));
      await sendAll(urlOf(server), requestsOf(this.fleet, scrapesPerRequestOf(this.fleet)));
      loads.push(loadCost(server, folder).then((cost) => ({ ...this.#write(name, cost), isReused: false })));
      // Its failure is thrown below.
      loads.at(-1)!.catch(() => {});
    }
    return await Promise.all(loads);
  }

  /** Returns the values that each question must have, which the PromQL engine computes from the generated samples. */
  async references(): Promise<Values[]> {
    const kept = this.#read<Record<string, [string, number][]>>("references") ?? {};
    const references: Values[] = [];
    for (const [, request] of questionsOf(this.fleet)) {
      const key = JSON.stringify(request);
      kept[key] ??= [...(await referenceValues(sourceOf(this.fleet), request))];
      references.push(new Map(kept[key]));
    }
    this.#write("references", kept);
    return references;
  }

  #read<Value>(name: string): Value | undefined {
    return fs.existsSync(this.#fileOf(name))
      ? JSON.parse(fs.readFileSync(this.#fileOf(name), "utf8"))
      : undefined;
  }

  #write<Value>(name: string, value: Value): Value {
    fs.writeFileSync(this.#fileOf(name), JSON.stringify(value));
    return value;
  }

  #fileOf(name: string): string {
    return path.join(this.#folder, `${name}.json`);
  }
}
