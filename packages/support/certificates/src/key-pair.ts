import { createPublicKey, generateKeyPairSync, type KeyObject, sign, verify } from "node:crypto";
import { InvalidInputError } from "@mon/base/internal";

/** A private key and its public key. */
export interface KeyPair {
  /** PKCS #8, PEM. */
  readonly privateKey: string;
  /** SubjectPublicKeyInfo, DER. */
  readonly publicKey: Buffer;
}

/** Generates a key on P-256. */
export function createKeyPair(): KeyPair {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return {
    privateKey: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
    publicKey: publicKey.export({ type: "spki", format: "der" }),
  };
}

/** Proves that the caller has the private key, by a signature. @param privateKey - PEM */
export function provePossession(privateKey: string, challenge: string): Buffer {
  return sign("sha256", Buffer.from(challenge), privateKey);
}

/** Whether a proof of {@link provePossession} matches a public key, DER, on P-256. */
export function provesPossession(publicKey: Uint8Array, challenge: string, proof: Uint8Array): boolean {
  try {
    return verify("sha256", Buffer.from(challenge), publicKeyOf(publicKey), proof);
  } catch {
    // Invalid keys, and those of another kind, prove nothing.
    return false;
  }
}

/** @throws {RangeError} when it is not a public key on P-256 */
export function publicKeyOf(publicKey: Uint8Array): KeyObject {
  let key: KeyObject;
  try {
    key = createPublicKey({ key: Buffer.from(publicKey), format: "der", type: "spki" });
  } catch (cause) {
    throw new InvalidInputError("the bytes are not a public key in DER", { cause });
  }
  assertP256(key);
  return key;
}

/** @throws {RangeError} for a key of another kind */
export function assertP256(key: KeyObject): void {
  const curve = key.asymmetricKeyDetails?.namedCurve;
  if (key.asymmetricKeyType === "ec" && curve === "prime256v1") return;
  throw new InvalidInputError(`expected a key on P-256, got one of ${curve ?? key.asymmetricKeyType}`);
}
