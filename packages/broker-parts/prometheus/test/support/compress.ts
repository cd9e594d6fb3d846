import snappy from "snappyjs";

/** A request as it is sent. */
export function compressed(request: Buffer): Buffer {
  return snappy.compress(request);
}
