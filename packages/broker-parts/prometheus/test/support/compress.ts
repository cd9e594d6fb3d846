import snappy from "snappyjs";

/** Compresses a request with Snappy, as senders do. */
export function compressed(request: Buffer): Buffer {
  return snappy.compress(request);
}
