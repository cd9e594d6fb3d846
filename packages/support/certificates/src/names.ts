import { isIP } from "node:net";
import { InvalidInputError } from "@mon/base/internal";
import { der, sequence, tags } from "./der.ts";

const idCommonName = Buffer.from("0603550403", "hex");

/** The longest common name. @see RFC 5280, appendix A, ub-common-name */
const commonNameMax = 64;

/** A distinguished name with only a common name, which no program evaluates. */
export function commonName(name: string): Buffer {
  const value = der(tags.utf8String, Buffer.from(name.slice(0, commonNameMax)));
  return sequence(der(tags.set, sequence(idCommonName, value)));
}

/** Matches host names, and allows the underscores that Docker Compose uses. */
const hostName = /^(?=.{1,253}$)\w([\w-]{0,61}\w)?(\.\w([\w-]{0,61}\w)?)*$/;

/** A subject alternative name of an address or a host name. @throws {RangeError} when it is neither */
export function hostAlternative(host: string): Buffer {
  if (isIP(host) === 4) return der(0x87, Buffer.from(host.split(".").map(Number)));
  if (isIP(host) === 6) return der(0x87, ipv6Bytes(host));
  if (hostName.test(host)) return der(0x82, Buffer.from(host));
  throw new InvalidInputError(`expected a host name or an address, got ${JSON.stringify(host)}`);
}

/** A subject alternative name of a URI. @throws {RangeError} for invalid characters */
export function uriAlternative(uri: string): Buffer {
  if (/^[a-z]+:\/\/[!-~]{1,400}$/.test(uri) && !/[",<>\\^`{|}]/.test(uri)) return der(0x86, Buffer.from(uri));
  throw new InvalidInputError(`expected a URI, got ${JSON.stringify(uri)}`);
}

function ipv6Bytes(address: string): Buffer {
  // The URL parser normalises every form: hexadecimal groups, the longest run of zeros as "::".
  const { hostname } = new URL(`http://[${address.split("%", 1)[0]}]`);
  const [head = "", tail] = hostname.slice(1, -1).split("::");
  const groups = (text: string): string[] => (text === "" ? [] : text.split(":"));
  const start = groups(head);
  const end = groups(tail ?? "");
  const zeros = Array.from({ length: 8 - start.length - end.length }, () => "0");
  return Buffer.from([...start, ...zeros, ...end].map((group) => group.padStart(4, "0")).join(""), "hex");
}
