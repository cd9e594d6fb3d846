/** A command, or a transaction from MULTI to EXEC, within encoded commands. */
export interface CommandUnit {
  /** The byte offsets of the unit in the encoded commands. */
  readonly start: number;
  readonly end: number;
  /** The index of the unit's first command, and the number of its commands. Its replies have the same indexes. */
  readonly first: number;
  readonly count: number;
}

const dollar = 0x24;

/**
 * Splits commands that {@link CommandWriter} encoded into units, which a server redirects individually. O(arguments).
 *
 * @param commands - not validated: malformed input gives a meaningless result or a RangeError
 */
export function commandUnits(commands: Uint8Array): CommandUnit[] {
  const bytes = Buffer.from(commands.buffer, commands.byteOffset, commands.byteLength);
  const units: CommandUnit[] = [];
  let unitStart = 0;
  let unitFirst = 0;
  let command = 0;
  let inTransaction = false;
  for (let position = 0; position < bytes.length; ) {
    const parts = lineAt(bytes, position);
    position = parts.next;
    let name = "";
    for (let part = 0; part < parts.value; part++) {
      if (bytes[position] !== dollar) throw new RangeError(`the command has no argument at byte ${position}`);
      const argument = lineAt(bytes, position);
      if (part === 0)
        name = bytes.toString("latin1", argument.next, argument.next + argument.value).toUpperCase();
      position = argument.next + argument.value + 2;
    }
    command++;
    if (name === "MULTI") inTransaction = true;
    else if (name === "EXEC") inTransaction = false;
    if (inTransaction) continue;
    units.push({ start: unitStart, end: position, first: unitFirst, count: command - unitFirst });
    unitStart = position;
    unitFirst = command;
  }
  return units;
}

function lineAt(bytes: Buffer, position: number): { readonly value: number; readonly next: number } {
  let value = 0;
  for (let at = position + 1; at < bytes.length; at++) {
    const digit = bytes[at]! - 0x30;
    if (digit >= 0 && digit <= 9) value = value * 10 + digit;
    else return { value, next: at + 2 };
  }
  throw new RangeError(`the command has no line end after byte ${position}`);
}
