import { readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { durableWriter } from "@mon/runtime";

/** Where encoded records, such as those of the retention, are kept. The methods reject when it cannot be read or written. */
export interface RecordStorage {
  /** Returns the records by broker id. */
  read(): Promise<ReadonlyMap<string, string>>;
  write(brokerId: string, record: string): Promise<void>;
  /** Only storage that brokers share has the records of others, and can delete them. */
  remove?(brokerId: string): Promise<void>;
}

/** The file `retention.json` beside an embedded store. It has one record, which also applies after the broker's id has changed. */
export function recordFile(dataDir: string, brokerId: string): RecordStorage {
  const path = join(resolve(dataDir), "retention.json");
  const write = durableWriter(path);
  return {
    async read() {
      // An unreadable file must not keep a broker from starting: the earlier retention is then inferred from the data.
      const text = await readFile(path, "utf8").catch(() => undefined);
      return new Map(text === undefined ? [] : [[brokerId, text.trim()]]);
    },
    write: (_brokerId, record) => write(`${record}\n`),
  };
}

/** The storage of a store in memory, whose data ends with the process. */
export const noRecordStorage: RecordStorage = { read: async () => new Map(), write: async () => {} };
