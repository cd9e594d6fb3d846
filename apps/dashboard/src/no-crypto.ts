function unavailable(): never {
  throw new Error("cryptography is not available in the browser");
}

/** These replace `node:crypto` in the bundle. Other packages import it, but the page calls none of their functions that use it. */
export {
  unavailable as createHash,
  unavailable as createHmac,
  unavailable as hash,
  unavailable as hkdfSync,
  unavailable as timingSafeEqual,
};
