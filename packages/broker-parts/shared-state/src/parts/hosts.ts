import { InvalidInputError } from "@mon/base/internal";
import { encodeHostsCommand, type HostRecord, type HostsCommand, HostsFsm } from "@mon/hostmgr/hosts";
import { decodeHostsCommand, RecordTable } from "@mon/hostmgr/internal";
import type { Collection, SharedPart } from "../part.ts";

export type HostRecords = Pick<HostsFsm, "record" | "records">;

const hostsPerCommand = 500;

const hosts: Collection<HostRecords, HostsCommand> = {
  name: "hosts",
  restoredWith: "state",
  save: (state) => encodeHosts(state.records()),
  additions: (saved, state) =>
    Array.from(
      commandsFor(decodeHosts(saved).filter(({ key }) => state.record(key) === undefined)),
      (command) => ({
        items: command.put.map(({ key }) => key),
        command,
      }),
    ),
};

/** The records of hosts. Each line of the file is a command. */
export const hostsPart: SharedPart<HostsFsm, HostRecords, HostsCommand, readonly string[]> = {
  number: 1,
  since: 1,
  create: (changed) => new HostsFsm(changed),
  encode: encodeHostsCommand,
  stateOf: (machine) => machine,
  apply: (state, command) => (state instanceof LocalRecords ? state : new LocalRecords()).apply(command),
  changeOf: ({ put, forget }) => [...put.map(({ key }) => key), ...forget],
  file: { name: "hosts.jsonl", isJournal: true, encode: (state) => linesOf(state.records()), decode },
  collections: [hosts],
  onJoin: "adopt",
};

/** Unlike {@link HostsFsm}, this ignores the times of commands: there is one writer, whose clock may have been set back. */
class LocalRecords extends RecordTable {
  apply({ put, forget }: HostsCommand): this {
    for (const record of put) this.set(record, 0);
    for (const key of forget) this.delete(key);
    return this;
  }
}

/** Returns the document `hosts`, or undefined without records. */
export function encodeHosts(records: Iterable<HostRecord>): string | undefined {
  return [...linesOf(records)].join("").trimEnd() || undefined;
}

/** Reads the document `hosts`. @throws {RangeError} if any line is unreadable */
export function decodeHosts(saved: string): HostRecord[] {
  return saved.split("\n").flatMap((line) => decodeLine(line).put);
}

function decode(text: string, skipped: (reason: string) => void): HostRecords {
  const records = new LocalRecords();
  const lines = text.split("\n");
  for (const [index, line] of lines.entries()) {
    try {
      if (line.trim() !== "") records.apply(decodeLine(line));
    } catch (error) {
      // A broker that was killed may have appended half a line. The first line is never appended.
      if (index === 0 || index < lines.length - 1) skipped(`line ${index + 1}: ${Object(error).message}`);
    }
  }
  return records;
}

function decodeLine(line: string): HostsCommand {
  const decoded = decodeHostsCommand(Buffer.from(line));
  if (decoded.is === "command") return decoded.command;
  throw new InvalidInputError(
    decoded.is === "newer" ? "a newer version saved these hosts: upgrade this broker" : decoded.reason,
  );
}

function* linesOf(records: Iterable<HostRecord>): Generator<string> {
  for (const command of commandsFor(records)) yield `${Buffer.from(encodeHostsCommand(command))}\n`;
}

/** With the timestamp 0, a command does not overwrite a host that the cluster has learned of meanwhile. */
function* commandsFor(records: Iterable<HostRecord>): Generator<HostsCommand> {
  let put: HostRecord[] = [];
  for (const record of records) {
    if (put.push(record) < hostsPerCommand) continue;
    yield { atMs: 0, put, forget: [] };
    put = [];
  }
  if (put.length > 0) yield { atMs: 0, put, forget: [] };
}
