import { InvalidInputError } from "@mon/base/internal";
import { formatAddress, type IpAddress, parseAddress } from "./ip-address.ts";

/** Addresses that share a prefix. */
export interface IpRange {
  readonly family: 4 | 6;
  readonly first: bigint;
  readonly last: bigint;
}

/** Parses `address/bits`, or a single address. @throws {RangeError} */
export function parseRange(text: string): IpRange {
  const [address = "", bitsText, ...rest] = text.split("/");
  const parsed = parseAddress(address);
  const width = parsed?.family === 4 ? 32 : 128;
  const bits = bitsText === undefined ? width : /^\d{1,3}$/.test(bitsText) ? Number(bitsText) : Number.NaN;
  if (parsed === undefined || rest.length > 0 || !(bits <= width)) {
    throw new InvalidInputError(
      `expected an address or a range such as 10.0.0.0/24, got ${JSON.stringify(text)}`,
    );
  }
  const { family, value } = parsed;
  const size = 1n << BigInt(width - bits);
  const first = value - (value % size);
  return { family, first, last: first + size - 1n };
}

/** Whether an address is in a range. */
export function isInRange({ family, value }: IpAddress, range: IpRange): boolean {
  return family === range.family && value >= range.first && value <= range.last;
}

/** Whether two ranges have an address in common. */
export function overlaps(a: IpRange, b: IpRange): boolean {
  return a.family === b.family && a.first <= b.last && b.first <= a.last;
}

const ranges = (texts: readonly string[]): readonly IpRange[] => texts.map(parseRange);

/** Never connected to: cloud metadata services, which reveal secrets, and addresses that are not hosts. */
const forbidden = ranges([
  "0.0.0.0/8",
  "169.254.0.0/16",
  "224.0.0.0/4",
  "240.0.0.0/4",
  "100.100.100.200",
  "168.63.129.16",
  "192.0.0.192",
  "::",
  "fe80::/10",
  "ff00::/8",
  "fd00:c1::a9fe:a9fe",
  "fd00:ec2::/32",
  "fd20:ce::254",
]);

const loopback = ranges(["127.0.0.0/8", "::1"]);

/** IPv6 prefixes that contain an IPv4 address, and the position of that address in bits from the right. */
const embeddings: readonly (readonly [range: IpRange, shift: bigint])[] = [
  // IPv4-compatible and -translated: RFC 4291, 2.5.5.1, and RFC 2765.
  [parseRange("::/96"), 0n],
  [parseRange("::ffff:0:0:0/96"), 0n],
  // NAT64: RFC 6052, and RFC 8215.
  [parseRange("64:ff9b::/96"), 0n],
  [parseRange("64:ff9b:1::/48"), 0n],
  // 6to4: RFC 3056.
  [parseRange("2002::/16"), 80n],
];

/** The IPv4 address in an IPv6 address, if it has one. */
function embeddedIn(address: IpAddress): IpAddress | undefined {
  // :: and ::1 contain no IPv4 address.
  if (address.family === 4 || address.value <= 1n) return undefined;
  const [, shift] = embeddings.find(([range]) => isInRange(address, range)) ?? [];
  return shift === undefined ? undefined : { family: 4, value: (address.value >> shift) & 0xffff_ffffn };
}

/**
 * Why an address may not be connected to; undefined when it may. Link-local addresses, where clouds have their metadata services,
 * and multicast are never allowed, loopback only if a range has it. An IPv6 address that contains an IPv4 address is checked as
 * both.
 *
 * @param named - the only allowed ranges. Default: all but loopback and the addresses above
 */
export function refusalOf(address: IpAddress, named?: readonly IpRange[]): string | undefined {
  const embedded = embeddedIn(address);
  const forms = embedded === undefined ? [address] : [address, embedded];
  const text = forms.map(formatAddress).join(", which leads to ");
  const isIn = (form: IpAddress, ranges: readonly IpRange[]): boolean =>
    ranges.some((range) => isInRange(form, range));
  if (forms.some((form) => isIn(form, forbidden))) return `${text} is link-local, multicast or reserved`;
  if (named !== undefined && !forms.some((form) => isIn(form, named)))
    return `${text} is in none of the ranges that are allowed`;
  const isLoopback = forms.some((form) => isIn(form, loopback) && !isIn(form, named ?? []));
  return isLoopback ? `${text} is loopback` : undefined;
}

/**
 * Why a range may not be scanned; undefined when it may. Addresses that are never connected to are skipped during the scan, and
 * refused here only if the range has no others.
 *
 * @param named - the only allowed ranges, one of which has to contain the range. Default: all but loopback
 */
export function rangeRefusalOf(range: IpRange, named?: readonly IpRange[]): string | undefined {
  const holds = ({ family, first, last }: IpRange): boolean =>
    family === range.family && first <= range.first && last >= range.last;
  if (forbidden.some(holds)) return `${formatRange(range)} is link-local, multicast or reserved`;
  if (named !== undefined) {
    return named.some(holds) ? undefined : `${formatRange(range)} is in none of the ranges that are allowed`;
  }
  return loopback.some((each) => overlaps(each, range))
    ? `${formatRange(range)} has loopback in it`
    : undefined;
}

/** Formats a range in CIDR notation. */
export function formatRange({ family, first, last }: IpRange): string {
  const bits = (family === 4 ? 32 : 128) - (last - first + 1n).toString(2).length + 1;
  return `${formatAddress({ family, value: first })}/${bits}`;
}
