import type { FsmSnapshot } from "@mon/raft";
import type { DiskMachine, TimedCommand } from "@mon/raft-replica";
import { Level } from "level";

export interface Deposit {
  readonly account: string;
  readonly amount: number;
}

function isDeposit(command: unknown): command is Deposit {
  const { account, amount } = (command ?? {}) as Partial<Deposit>;
  // LevelDB stores keys as UTF-8, in which all lone surrogates are equal.
  return typeof account === "string" && account.isWellFormed() && Number.isSafeInteger(amount);
}

/** The key of the last applied index. The keys of accounts have a prefix. */
const indexKey = "index";

/** The balances of accounts, in LevelDB. The result of a deposit is the new balance, or undefined if it is refused. */
export class Ledger implements DiskMachine<Deposit, number | undefined> {
  readonly #db: Level<string, number>;

  constructor(directory: string) {
    this.#db = new Level(directory, { valueEncoding: "json" });
  }

  async balance(account: string): Promise<number> {
    return (await this.#db.get(`account/${account}`)) ?? 0;
  }

  async appliedIndex(): Promise<number> {
    return (await this.#db.get(indexKey)) ?? 0;
  }

  /** A bad command must not throw: it is in the log, so it would stop every replica, also after a restart. */
  async applyBatch(
    commands: readonly TimedCommand<unknown>[],
    index: number,
  ): Promise<(number | undefined)[]> {
    const changed = new Map<string, number>();
    const results: (number | undefined)[] = [];
    for (const { command } of commands) {
      if (!isDeposit(command)) {
        results.push(undefined);
        continue;
      }
      const key = `account/${command.account}`;
      const balance = (changed.get(key) ?? (await this.#db.get(key)) ?? 0) + command.amount;
      changed.set(key, balance);
      results.push(balance);
    }
    // The balances and the index are one atomic write.
    await this.#write([...changed, [indexKey, index]]);
    return results;
  }

  /** Writes one line of JSON for each key. The iterator does not see later writes. */
  async snapshot(): Promise<FsmSnapshot> {
    await this.#db.open();
    const iterator = this.#db.iterator();
    return {
      async *chunks() {
        for (let pairs = await iterator.nextv(1000); pairs.length > 0; pairs = await iterator.nextv(1000)) {
          yield Buffer.from(pairs.map((pair) => `${JSON.stringify(pair)}\n`).join(""));
        }
      },
      release: () => void iterator.close(),
    };
  }

  /** The index is deleted first and written last, so that the replica repeats a restore that was interrupted. */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#db.del(indexKey, { sync: true });
    await this.#db.clear();
    const decoder = new TextDecoder();
    let rest = "";
    let index = 0;
    for await (const chunk of chunks) {
      const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
      rest = lines.pop()!;
      const pairs = new Map(lines.map((line) => JSON.parse(line) as [string, number]));
      index = pairs.get(indexKey) ?? index;
      pairs.delete(indexKey);
      await this.#write([...pairs]);
    }
    await this.#write([[indexKey, index]]);
  }

  async close(): Promise<void> {
    await this.#db.close();
  }

  /** Syncs the write, because LevelDB may otherwise lose an earlier write in a power failure, and keep a later one. */
  async #write(pairs: readonly (readonly [string, number])[]): Promise<void> {
    await this.#db.batch(
      pairs.map(([key, value]) => ({ type: "put", key, value })),
      { sync: true },
    );
  }
}
