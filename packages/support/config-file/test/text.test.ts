import { describe, expect, test } from "vitest";
import { EncodingError, pemOf, textOf } from "../src/text.ts";

const mark = "\ufeff";
const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");
const latin1 = (text: string): Buffer => Buffer.from(text, "latin1");

describe("the text of a file", () => {
  test("is what UTF-8 says, without the byte order marks of the files that it was made of", () => {
    expect(textOf(Buffer.from(`${mark}café: 1\r\n${mark}b: ${mark}\n`))).toBe(`café: 1\r\nb: ${mark}\n`);
    expect(textOf(Buffer.alloc(0))).toBe("");
    expect(textOf(Buffer.from("a: 1\rb: 2\r"))).toBe("a: 1\nb: 2\n");
  });

  test.each([
    ["as PowerShell writes it", utf16(`${mark}a: 1`)],
    ["with the greater byte first", utf16(`${mark}a: 1`).swap16()],
    ["without a mark", utf16("a: 1")],
    ["without a mark, with the greater byte first", utf16("a: 1").swap16()],
  ])("in UTF-16 is refused with the way to save it: %s", (_, bytes) => {
    for (const read of [textOf, pemOf])
      expect(() => read(bytes)).toThrow(/^expected UTF-8, got UTF-16; save the file as UTF-8, in PowerShell/);
  });

  test("in Latin-1 is refused with the line", () => {
    const bytes = latin1("a: 1\nb: 2\nc: café\nd: 4");
    const message = "expected UTF-8, got Latin-1 or another encoding on line 3; save the file as UTF-8";
    expect(() => textOf(bytes)).toThrow(message);
    expect(() => textOf(bytes)).toThrow(EncodingError);
    expect(() => textOf(latin1("é"), 7)).toThrow("on line 7;");
  });
});

test("PEM may have names in any encoding beside its blocks", () => {
  const block = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n";
  const bytes = Buffer.concat([Buffer.from(mark), latin1(`café\n${block}`), Buffer.from(mark + block)]);
  expect(pemOf(bytes)).toEqual(latin1(`café\n${block}${block}`));
});
