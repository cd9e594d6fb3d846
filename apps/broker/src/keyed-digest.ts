import { createCipheriv, generateKeySync, hash } from "node:crypto";

const key = generateKeySync("aes", { length: 128 });
/** Equal inputs must have equal tags, so the nonce is fixed. That is safe only because no tag is ever revealed. */
const nonce = new Uint8Array(12);

/**
 * Returns a digest for use as a key in this process's caches. Without the secret key, two inputs of up to 1 GiB collide with a
 * probability below 2^−100, however they are chosen.
 *
 * It computes the GMAC of the bytes, which is up to ten times as fast as their SHA-256. Two tags would reveal the hash key, so the
 * tag is hashed before the behaviour of a cache can depend on its bits.
 */
export function keyedDigest(bytes: Uint8Array): string {
  const cipher = createCipheriv("aes-128-gcm", key, nonce).setAAD(bytes);
  cipher.final();
  return hash("sha256", cipher.getAuthTag(), "binary");
}
