import { StoreError } from "@mon/store";
import { ChangeLog, type Expiry, stretchesMax, stretchMs } from "@mon/store/internal";
import type { KeySpace } from "../keys/key-space.ts";
import { instantOfTime } from "../servers/clock-skew.ts";
import { commandsOf, pairsOf } from "../servers/server-commands.ts";
import type { ServerWatch } from "../servers/server-watch.ts";
import type { CallOptions, Servers } from "../servers/servers.ts";
import { allChanged, changeLogKey, changeLogTags, recentMs } from "./change-keys.ts";

export interface ChangeReaderDeps {
  readonly servers: Servers;
  readonly keys: KeySpace;
  readonly watch: Pick<ServerWatch, "losses" | "loggingProcesses">;
  readonly expiry: () => Expiry | undefined;
}

/** The result of reading one log. */
interface LogRead {
  /** The log's highest change number. It is 0 if the log is missing or has fallen behind the previous read. */
  readonly change: number;
  /** The members that have changed since the previous read. */
  readonly members: readonly string[];
  readonly serverMs: number;
}

/** The result of reading all logs. */
interface Position {
  readonly logs: readonly LogRead[];
  /** Identifies the connections, the writing processes, the known losses and the expiry. If it changes, the logs may be incomplete. */
  readonly generation: string;
}

/** How far from the server's clock unlogged samples can be. It allows for the error of the writers' estimates of that clock. */
const unloggedMs = 1.5 * recentMs;

/** Copies the changes that all processes have logged in Redis into a local {@link ChangeLog}. */
export class ChangeReader {
  readonly #deps: ChangeReaderDeps;
  readonly #log = new ChangeLog();
  #position: Position | undefined;

  constructor(deps: ChangeReaderDeps) {
    this.#deps = deps;
  }

  /** Implements `QueryShortcuts.askChanges`, in one round trip. Concurrent calls may note a change twice, which is harmless. */
  async refresh(options: CallOptions): Promise<ChangeLog | undefined> {
    const before = this.#position;
    const position = await this.#read(before, options).catch((error: unknown) => {
      options.signal?.throwIfAborted();
      if (!(error instanceof StoreError)) throw error;
      // The query runs without the cache, and reports the failure if it needs that server.
      return undefined;
    });
    this.#position = position;
    if (position === undefined) return undefined;
    if (before?.generation !== position.generation) this.#log.noteAll();
    else for (const [i, read] of position.logs.entries()) this.#note(before.logs[i]!, read);
    return this.#log;
  }

  async #read(before: Position | undefined, options: CallOptions): Promise<Position | undefined> {
    const { servers, watch, expiry } = this.#deps;
    const [processes, ...logs] = await Promise.all([
      watch.loggingProcesses(options),
      ...changeLogTags(servers).map((tag, i) => this.#readLog(tag, before?.logs[i]?.change ?? 0, options)),
    ]);
    if (processes === undefined) return undefined;
    const links = servers.primaries().map(({ slots }) => servers.incarnation(slots[0]![0], "read"));
    return {
      logs,
      generation: JSON.stringify([links, processes, watch.losses.map(({ id }) => id), expiry()?.id]),
    };
  }

  async #readLog(tag: string, known: number, options: CallOptions): Promise<LogRead> {
    const { servers, keys } = this.#deps;
    const [time, reply] = await commandsOf(servers).read(
      tag,
      [["TIME"], ["ZRANGEBYSCORE", changeLogKey(keys, tag), known, "+inf", "WITHSCORES"]],
      options,
    );
    const entries = pairsOf(reply);
    return {
      change: Number(entries.at(-1)?.[1] ?? 0),
      members: entries.filter(([, change]) => Number(change) > known).map(([member]) => member),
      serverMs: instantOfTime(time as string[]),
    };
  }

  #note(before: LogRead, { change, members, serverMs }: LogRead): void {
    const elapsedMs = serverMs - before.serverMs;
    const isContinuous = change >= before.change && elapsedMs >= 0 && elapsedMs < stretchesMax * stretchMs;
    if (!isContinuous || members.includes(allChanged)) {
      this.#log.noteAll();
      return;
    }
    const endMs = serverMs + unloggedMs;
    const timestampsMs = [...members.map(Number), endMs];
    for (let atMs = before.serverMs - unloggedMs; atMs < endMs; atMs += stretchMs) timestampsMs.push(atMs);
    this.#log.note(timestampsMs.map((timestampMs) => ({ timestampMs })));
  }
}
