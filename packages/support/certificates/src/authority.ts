import { createPrivateKey, hash, type KeyObject, randomBytes, sign, X509Certificate } from "node:crypto";
import { InvalidInputError } from "@mon/base/internal";
import { der, sequence, serialNumber, tags, time, valuesIn } from "./der.ts";
import { assertP256, createKeyPair, publicKeyOf } from "./key-pair.ts";
import { commonName, hostAlternative, uriAlternative } from "./names.ts";

/** Options of a new authority. */
export interface AuthorityOptions {
  /** The common name, for display. */
  readonly name: string;
  /** Its lifetime in milliseconds; usually ten years, because everything it signed expires with it. */
  readonly validityMs: number;
  /** The clock, milliseconds since the Unix epoch. */
  readonly nowMs: number;
}

/** The content of a certificate. */
export interface CertificateRequest {
  /** The subject's public key: SubjectPublicKeyInfo, DER, on P-256. */
  readonly publicKey: Uint8Array;
  /** The common name, for display. */
  readonly name: string;
  /** The subject's identity for programs; optional. */
  readonly uri?: string | undefined;
  /** Host names and addresses of a server; empty for a client. */
  readonly hosts: readonly string[];
  /** Its lifetime in milliseconds. */
  readonly validityMs: number;
  /**
   * The earliest start of its validity, in milliseconds since the Unix epoch. By default, and at the earliest, that is an hour
   * before {@link nowMs}, because clocks differ.
   */
  readonly notBeforeMs?: number | undefined;
  /** The clock, milliseconds since the Unix epoch. */
  readonly nowMs: number;
}

/** A certificate is backdated by this much, to allow for clock skew. */
const headStartMs = 3_600_000;

/**
 * A certificate authority that signs TLS server and client certificates with ECDSA and SHA-256. The certificates that it issues
 * cannot sign others.
 *
 * @see RFC 5280, §4.1 and §4.2
 */
export class Authority {
  /** Its own certificate, PEM. */
  readonly certificate: string;
  readonly #key: KeyObject;
  readonly #name: Buffer;
  /** The authority's key identifier; undefined if an imported certificate has none. */
  readonly #keyId: Buffer | undefined;

  private constructor(certificate: string, key: KeyObject) {
    const { subject, keyId } = partsOf(new X509Certificate(certificate));
    this.certificate = certificate;
    this.#key = key;
    this.#name = subject;
    this.#keyId = keyId;
  }

  /** Creates an authority. @returns the authority and its private key in PEM; keep the key secret */
  static create({ name, validityMs, nowMs }: AuthorityOptions): { authority: Authority; privateKey: string } {
    const { privateKey, publicKey } = createKeyPair();
    const key = createPrivateKey(privateKey);
    const subject = commonName(name);
    const certificate = signed(key, subject, {
      subject,
      publicKey,
      nowMs,
      validityMs,
      extensions: [
        // Basic constraints: a CA with a path length of 0, so no intermediates.
        extension(
          "551d13",
          true,
          sequence(der(tags.boolean, Buffer.of(0xff)), der(tags.integer, Buffer.of(0))),
        ),
        // Key usage: signing certificates and revocation lists.
        extension("551d0f", true, der(tags.bitString, Buffer.of(1, 0x06))),
        extension("551d0e", false, der(tags.octetString, keyIdOf(publicKey))),
      ],
    });
    return { authority: new Authority(certificate, key), privateKey };
  }

  /**
   * Loads an existing authority.
   *
   * @param certificate - PEM; the first of several is used
   * @param privateKey - PEM
   * @throws {RangeError} when they do not match, or are not those of an authority on P-256
   */
  static from(certificate: string, privateKey: string): Authority {
    let parsed: X509Certificate;
    let key: KeyObject;
    try {
      parsed = new X509Certificate(certificate);
      key = createPrivateKey(privateKey);
    } catch (cause) {
      throw new InvalidInputError("not a certificate and a private key in PEM", { cause });
    }
    assertP256(key);
    if (!parsed.checkPrivateKey(key))
      throw new InvalidInputError("the key does not belong to the certificate");
    if (!parsed.ca)
      throw new InvalidInputError("the certificate is not one of an authority: it may not sign others");
    return new Authority(parsed.toString(), key);
  }

  /**
   * Signs a certificate. The caller has checked that the requester has the private key and the identity.
   *
   * @returns PEM
   * @throws {RangeError} for an invalid key, host or URI
   */
  issue({ publicKey, name, uri, hosts, validityMs, notBeforeMs, nowMs }: CertificateRequest): string {
    const key = publicKeyOf(publicKey).export({ type: "spki", format: "der" });
    const alternatives = [...hosts.map(hostAlternative), ...(uri === undefined ? [] : [uriAlternative(uri)])];
    return signed(this.#key, this.#name, {
      subject: commonName(name),
      publicKey: key,
      notBeforeMs,
      nowMs,
      validityMs,
      extensions: [
        // Basic constraints: not a CA.
        extension("551d13", true, sequence()),
        // Key usage: digital signatures, for TLS handshakes.
        extension("551d0f", true, der(tags.bitString, Buffer.of(7, 0x80))),
        extension("551d25", false, sequence(...(hosts.length > 0 ? [serverAuth] : []), clientAuth)),
        extension("551d0e", false, der(tags.octetString, keyIdOf(key))),
        ...(this.#keyId === undefined ? [] : [extension("551d23", false, sequence(der(0x80, this.#keyId)))]),
        ...(alternatives.length === 0 ? [] : [extension("551d11", false, sequence(...alternatives))]),
      ],
    });
  }
}

const ecdsaWithSha256 = sequence(identifier("2a8648ce3d040302"));
const serverAuth = identifier("2b06010505070301");
const clientAuth = identifier("2b06010505070302");

interface Unsigned {
  readonly subject: Buffer;
  readonly publicKey: Buffer;
  readonly notBeforeMs?: number | undefined;
  readonly nowMs: number;
  readonly validityMs: number;
  readonly extensions: readonly Buffer[];
}

function signed(key: KeyObject, issuer: Buffer, unsigned: Unsigned): string {
  const { subject, publicKey, nowMs, notBeforeMs = 0, validityMs, extensions } = unsigned;
  const fields = sequence(
    // Version 3.
    der(0xa0, der(tags.integer, Buffer.of(2))),
    serialNumber(randomBytes(16)),
    ecdsaWithSha256,
    issuer,
    sequence(time(Math.max(nowMs - headStartMs, notBeforeMs)), time(nowMs + validityMs)),
    subject,
    publicKey,
    der(0xa3, sequence(...extensions)),
  );
  const signature = der(tags.bitString, Buffer.of(0), sign("sha256", fields, key));
  const base64 = sequence(fields, ecdsaWithSha256, signature).toString("base64");
  const lines = base64.match(/.{1,64}/g)!.join("\n");
  return `-----BEGIN CERTIFICATE-----\n${lines}\n-----END CERTIFICATE-----\n`;
}

function identifier(hex: string): Buffer {
  return der(tags.objectIdentifier, Buffer.from(hex, "hex"));
}

function extension(id: string, isCritical: boolean, value: Buffer): Buffer {
  const critical = isCritical ? [der(tags.boolean, Buffer.of(0xff))] : [];
  return sequence(identifier(id), ...critical, der(tags.octetString, value));
}

/** The id of a key: the first 160 bits of its SHA-256. @see RFC 7093, §2 */
function keyIdOf(publicKey: Buffer): Buffer {
  const [, bits] = valuesIn(valuesIn(publicKey)[0]!.content);
  // The first octet of a bit string is the number of unused bits, and is not hashed.
  return Buffer.from(hash("sha256", bits!.content.subarray(1), "buffer").subarray(0, 20));
}

/** The fields that certificates repeat from their authority: its name and the id of its key. */
function partsOf({ raw }: X509Certificate): { subject: Buffer; keyId: Buffer | undefined } {
  const [certificate] = valuesIn(raw);
  const [fields] = valuesIn(certificate!.content);
  // version, serialNumber, signature, issuer, validity, subject, subjectPublicKeyInfo, and last the extensions
  const values = valuesIn(fields!.content);
  const subject = values[5]!.whole;
  const listed = values.find(({ tag }) => tag === 0xa3);
  const extensions = listed === undefined ? [] : valuesIn(valuesIn(listed.content)[0]!.content);
  const keyId = extensions
    .map(({ content }) => valuesIn(content))
    .find(([id]) => id!.whole.equals(identifier("551d0e")))
    ?.at(-1);
  return { subject, keyId: keyId && valuesIn(keyId.content)[0]!.content };
}
