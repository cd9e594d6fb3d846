import { isIP } from "node:net";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { AddressSpace } from "../../src/discovery/address-space.ts";
import { formatAddress, parseAddress } from "../../src/discovery/ip-address.ts";
import {
  formatRange,
  isInRange,
  overlaps,
  parseRange,
  rangeRefusalOf,
  refusalOf,
} from "../../src/discovery/ip-range.ts";
import { createPermutation } from "../../src/discovery/permutation.ts";

describe("an address", () => {
  it("is parsed as Node.js does, and formatted by RFC 5952", () => {
    const text = fc.oneof(
      fc.ipV4(),
      fc.ipV6(),
      fc.string({ unit: fc.constantFrom("0", "1", "f", ":", ".", "255", "g"), maxLength: 16 }),
    );
    fc.assert(
      fc.property(text, (address) => {
        const parsed = parseAddress(address);
        const known = isIP(address);
        expect(parsed === undefined ? 0 : known).toBe(known);
        if (parsed === undefined) return;
        expect(parseAddress(formatAddress(parsed))).toEqual(parsed);
        if (parsed.family === 6)
          expect(new URL(`http://[${address}]`).hostname).toBe(`[${formatAddress(parsed)}]`);
      }),
      { numRuns: 5_000 },
    );
  });

  it("of IPv4 in IPv6 is the IPv4 address", () => {
    expect(parseAddress("::ffff:169.254.169.254")).toEqual(parseAddress("169.254.169.254"));
    expect(parseAddress("::1.2.3.4")).toEqual({ family: 6, value: 0x01020304n });
    expect(parseAddress("::ffff:a9fe:a9fe")).toEqual(parseAddress("169.254.169.254"));
  });

  it.each([
    "01.2.3.4",
    "1.2.3",
    "1.2.3.4.5",
    "256.1.1.1",
    "0x7f.1",
    "1.2.3.4 ",
    "",
    "fe80::1%eth0",
    ":::",
    "2130706433",
    "1.2.3.4::",
    "::ffff:01.2.3.4",
    "00000::1",
  ])("is not %j", (text) => expect(parseAddress(text)).toBeUndefined());
});

describe("nothing is sent to", () => {
  it.each([
    "169.254.169.254",
    "169.254.0.1",
    "::ffff:169.254.169.254",
    "fd00:ec2::254",
    "fe80::1",
    "224.0.0.251",
    "ff02::1",
    "0.0.0.0",
    "255.255.255.255",
    "::",
  ])("%s, even if a range has it", (text) => {
    expect(refusalOf(parseAddress(text)!, [parseRange(text)])).toContain("link-local, multicast or reserved");
  });

  it.each([
    ["64:ff9b::a9fe:a9fe", "169.254.169.254"],
    ["64:ff9b::169.254.169.254", "169.254.169.254"],
    ["64:ff9b:1::a9fe:a9fe", "169.254.169.254"],
    ["2002:a9fe:a9fe::1", "169.254.169.254"],
    ["::169.254.169.254", "169.254.169.254"],
    ["::ffff:0:169.254.169.254", "169.254.169.254"],
  ])("%s, which contains such an IPv4 address", (text, embedded) => {
    const refusal = refusalOf(parseAddress(text)!, [parseRange("::/0"), parseRange("0.0.0.0/0")]);
    expect(refusal).toContain(`which leads to ${embedded} is link-local`);
  });

  it("loopback in an IPv6 address, unless it is named itself", () => {
    for (const text of ["64:ff9b::127.0.0.1", "2002:7f00:1::", "::127.0.0.1"]) {
      const address = parseAddress(text)!;
      expect(refusalOf(address)).toContain("which leads to 127.0.0.1 is loopback");
      expect(refusalOf(address, [parseRange("::/0")])).toContain("is loopback");
      expect(refusalOf(address, [parseRange("127.0.0.1")])).toBeUndefined();
    }
    // With DNS64 every IPv4 host has such an address, so these must be allowed.
    expect(refusalOf(parseAddress("64:ff9b::10.0.0.1")!)).toBeUndefined();
    expect(refusalOf(parseAddress("64:ff9b::10.0.0.1")!, [parseRange("10.0.0.0/8")])).toBeUndefined();
    expect(refusalOf(parseAddress("::1")!, [parseRange("::1")])).toBeUndefined();
  });

  it("loopback, unless it is named, nor to what is in none of the ranges that are", () => {
    expect(refusalOf(parseAddress("127.0.0.1")!)).toBe("127.0.0.1 is loopback");
    expect(refusalOf(parseAddress("127.9.0.1")!, [parseRange("127.9.0.0/16")])).toBeUndefined();
    expect(refusalOf(parseAddress("10.0.0.1")!)).toBeUndefined();
    expect(refusalOf(parseAddress("10.0.0.1")!, [parseRange("10.1.0.0/16")])).toBe(
      "10.0.0.1 is in none of the ranges that are allowed",
    );
  });
});

describe("a range", () => {
  it("may be scanned as a whole, or is refused with the reason", () => {
    const of = (text: string, named?: readonly string[]): string | undefined =>
      rangeRefusalOf(parseRange(text), named?.map(parseRange));
    expect(of("10.0.0.0/8")).toBeUndefined();
    expect(of("169.254.0.0/16", ["0.0.0.0/0"])).toBe("169.254.0.0/16 is link-local, multicast or reserved");
    expect(of("127.0.0.1")).toBe("127.0.0.1/32 has loopback in it");
    expect(of("0.0.0.0/0")).toBe("0.0.0.0/0 has loopback in it");
    expect(of("::/0")).toBe("::/0 has loopback in it");
    expect(of("127.9.0.0/17", ["10.0.0.0/8", "127.9.0.0/16"])).toBeUndefined();
    expect(of("127.0.0.0/8", ["127.9.0.0/16"])).toBe("127.0.0.0/8 is in none of the ranges that are allowed");
    expect(of("::7f09:0/112", ["127.9.0.0/16"])).toContain("in none of the ranges");
  });

  it("is the same after formatting and parsing", () => {
    const ranges = fc.oneof(
      fc.tuple(fc.ipV4(), fc.integer({ min: 0, max: 32 })),
      fc.tuple(fc.ipV6(), fc.integer({ min: 0, max: 128 })),
    );
    fc.assert(
      fc.property(ranges, ([address, bits]) => {
        const mapped = parseAddress(address)!.family === 4 && address.includes(":");
        const range = parseRange(`${address}/${mapped ? Math.min(bits, 32) : bits}`);
        expect(parseRange(formatRange(range))).toEqual(range);
      }),
    );
  });
});

describe("two ranges", () => {
  it("overlap when there is an address in both", () => {
    // Ranges within sixteen addresses of either family: small enough to enumerate, and likely to overlap.
    const small = fc
      .tuple(fc.constantFrom<4 | 6>(4, 6), fc.nat(15), fc.nat(4))
      .map(([family, value, fewer]) =>
        parseRange(`${formatAddress({ family, value: BigInt(value) })}/${(family === 4 ? 32 : 128) - fewer}`),
      );
    const addresses = ([4, 6] as const).flatMap((family) =>
      Array.from({ length: 16 }, (_, value) => ({ family, value: BigInt(value) })),
    );
    fc.assert(
      fc.property(small, small, (a, b) => {
        const isInBoth = addresses.some((address) => isInRange(address, a) && isInRange(address, b));
        expect(overlaps(a, b)).toBe(isInBoth);
      }),
      { numRuns: 2_000 },
    );
  });
});

describe("an order", () => {
  it("has each number once", () => {
    fc.assert(
      fc.property(fc.integer({ min: 1, max: 3_000 }), fc.integer(), (size, seed) => {
        const order = createPermutation(size, seed);
        const all = Array.from({ length: size }, (_, i) => order(i));
        expect(all.toSorted((a, b) => a - b)).toEqual(Array.from({ length: size }, (_, i) => i));
      }),
      { numRuns: 200 },
    );
  });

  it("depends on the seed, and separates neighbours", () => {
    const of = (seed: number): number[] =>
      Array.from({ length: 1_000 }, (_, i) => createPermutation(65_536, seed)(i));
    expect(of(1)).toEqual(of(1));
    expect(of(1)).not.toEqual(of(2));
    const near = of(1).filter((place, i, all) => i > 0 && Math.abs(place - all[i - 1]!) < 256);
    expect(near.length).toBeLessThan(30);
  });

  it("is for 1 to 2^32 numbers", () => {
    expect(createPermutation(2 ** 32, 1)(2 ** 32 - 1)).toBeLessThan(2 ** 32);
    for (const size of [0, 1.5, 2 ** 32 + 1, Number.NaN]) {
      expect(() => createPermutation(size, 1)).toThrow(`expected a size from 1 to 2^32, got ${size}`);
    }
  });
});

describe("a space", () => {
  const all = (options: Partial<ConstructorParameters<typeof AddressSpace>[0]>): string[] => {
    const space = new AddressSpace({ ranges: [], seed: 7, ...options });
    return Array.from({ length: space.size }, (_, i) => space.at(i)).filter(
      (address) => address !== undefined,
    );
  };

  it("has every address of its ranges once, without network and broadcast, without what is excluded", () => {
    expect(all({ ranges: ["10.0.0.0/29"] }).sort()).toEqual([1, 2, 3, 4, 5, 6].map((i) => `10.0.0.${i}`));
    expect(all({ ranges: ["10.0.0.8/31", "10.0.0.1"] }).sort()).toEqual(["10.0.0.1", "10.0.0.8", "10.0.0.9"]);
    expect(all({ ranges: ["10.0.0.0/29"], excludes: ["10.0.0.4/30"] }).sort()).toEqual([
      "10.0.0.1",
      "10.0.0.2",
      "10.0.0.3",
    ]);
    expect(all({ ranges: ["2001:db8::/126"] })).toHaveLength(4);
    expect(new Set(all({ ranges: ["10.0.0.0/16", "10.0.7.0/24", "10.0.0.0/16"] })).size).toBe(65_534);
  });

  it("skips the metadata services of clouds", () => {
    expect(all({ ranges: ["169.254.169.0/24"] })).toEqual([]);
  });

  it("has at most the allowed number of addresses", () => {
    expect(() => all({ ranges: ["10.0.0.0/15"] })).toThrow(
      "expected at most 65536 addresses, got 131070: allow large scans if this is intended",
    );
    expect(new AddressSpace({ ranges: ["10.0.0.0/15"], allowLarge: true, seed: 1 }).size).toBe(131_070);
    expect(() => new AddressSpace({ ranges: ["2001:db8::/64"], allowLarge: true, seed: 1 })).toThrow(
      "split the ranges",
    );
    expect(() => all({})).toThrow("no ranges to scan");
    expect(() => all({ ranges: ["10.0.0.0/33"] })).toThrow('got "10.0.0.0/33"');
    expect(() => all({ ranges: [";rm -rf /"] })).toThrow('got ";rm -rf /"');
  });
});
