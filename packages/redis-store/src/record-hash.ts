import { pairsOf, type ServerCommands } from "./servers/server-commands.ts";

/** The hash tag of the key. */
const tag = "0";

/**
 * A hash of strings that the store does not interpret. It is stored with the data, so that a broker with an
 * empty directory finds it. All methods throw a `StoreError` when the server does not respond or refuses the command.
 */
export class RecordHash {
  readonly #servers: ServerCommands;
  readonly #key: string;

  constructor(servers: ServerCommands, key: string) {
    this.#servers = servers;
    this.#key = key;
  }

  /** Returns all records by field. */
  async read(): Promise<Map<string, string>> {
    const [records] = await this.#servers.read(tag, [["HGETALL", this.#key]]);
    return new Map(pairsOf(records));
  }

  /** Replaces a record. */
  async write(field: string, record: string): Promise<void> {
    await this.#servers.send(tag, [["HSET", this.#key, field, record]]);
  }

  /** Deletes a record. */
  async remove(field: string): Promise<void> {
    await this.#servers.send(tag, [["HDEL", this.#key, field]]);
  }
}
