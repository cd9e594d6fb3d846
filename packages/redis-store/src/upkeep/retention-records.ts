import { StoreError } from "@mon/store";
import { ask, bytesOf } from "../read/ask.ts";
import type { Servers } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import { ReplyError } from "../wire/reply.ts";

/** The slot of the key's hash tag. */
const slot = slotOf("0");

/**
 * A hash with one string for each broker, which the store does not interpret. It is stored with the data, so that a broker with an
 * empty directory finds it. All methods throw a {@link StoreError} when the server does not respond or refuses the command.
 */
export class RetentionRecords {
  readonly #servers: Servers;
  readonly #key: string;

  constructor(servers: Servers, key: string) {
    this.#servers = servers;
    this.#key = key;
  }

  /** Returns all records by broker id. */
  async read(): Promise<Map<string, string>> {
    const [replies] = await ask(this.#servers, [
      { slot, encode: (commands) => commands.begin(2).text("HGETALL").text(this.#key) },
    ]);
    const texts = bytesOf(replies![0]).map((bytes) => Buffer.from(bytes).toString());
    const records = new Map<string, string>();
    for (let i = 0; i < texts.length; i += 2) records.set(texts[i]!, texts[i + 1]!);
    return records;
  }

  /** Replaces the record of a broker. */
  async write(brokerId: string, record: string): Promise<void> {
    await this.#send("HSET", brokerId, record);
  }

  /** Deletes the record of a broker. */
  async remove(brokerId: string): Promise<void> {
    await this.#send("HDEL", brokerId);
  }

  async #send(command: string, ...args: readonly string[]): Promise<void> {
    const commands = new CommandWriter()
      .begin(2 + args.length)
      .text(command)
      .text(this.#key);
    for (const arg of args) commands.bytes(Buffer.from(arg));
    const [outcome] = await this.#servers.send([{ slot, commands: commands.take(), count: 1 }]);
    if (outcome!.error !== undefined) throw outcome!.error;
    const [reply] = outcome!.replies;
    if (reply instanceof ReplyError)
      throw new StoreError("STORE_UNAVAILABLE", `redis refused to change ${this.#key}: ${reply.message}`);
  }
}
