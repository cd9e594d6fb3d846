import fc from "fast-check";
import { expect, test } from "vitest";
import { decodeCommands, encodeCommands } from "../src/wire/command-parts.ts";

const seed = Number(process.env.SEED ?? Date.now());

test(`decoding returns the commands that were encoded (seed ${seed})`, () => {
  const part = fc.oneof(fc.uint8Array({ maxLength: 40 }), fc.constantFrom("\r\n", "*1\r\n$1\r\n"));
  const command = fc.array(
    part.map((bytes) => Buffer.from(bytes)),
    { minLength: 1, maxLength: 5 },
  );
  fc.assert(
    fc.property(fc.array(command, { maxLength: 8 }), (commands) => {
      expect(decodeCommands(encodeCommands(commands))).toEqual(commands);
    }),
    { seed, numRuns: 200 },
  );
});
