import { CommandWriter } from "./command-writer.ts";

/** The name and the arguments of a command. */
export type CommandParts = readonly (string | number | Uint8Array)[];

/** Decodes commands that {@link CommandWriter} has encoded. The parts are views of the given bytes. */
export function decodeCommands(encoded: Uint8Array): Buffer[][] {
  const bytes = Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length);
  const commands: Buffer[][] = [];
  for (let at = 0; at < bytes.length; ) {
    const end = bytes.indexOf("\r\n", at);
    const isArray = bytes[at] === 0x2a;
    const length = isArray ? 0 : Number(bytes.toString("latin1", at + 1, end));
    if (isArray) commands.push([]);
    else commands.at(-1)!.push(bytes.subarray(end + 2, end + 2 + length));
    at = isArray ? end + 2 : end + 4 + length;
  }
  return commands;
}

export function encodeCommands(commands: readonly CommandParts[]): Uint8Array {
  const writer = new CommandWriter();
  for (const command of commands) {
    writer.begin(command.length);
    for (const part of command) writer.bytes(typeof part === "object" ? part : Buffer.from(String(part)));
  }
  return writer.take();
}
