/**
 * Wraps a measurement that may never end, such as one of a hung disk. Concurrent callers share one measurement. Once that has taken
 * `waitMs`, they get the previous result at once, or undefined if there is none, and no other measurement starts until it has ended.
 */
export function latestWithin<T>(waitMs: number, measure: () => Promise<T>): () => Promise<T | undefined> {
  let latest: T | undefined;
  let current: Promise<T | undefined> | undefined;
  return () => {
    current ??= new Promise((resolve, reject) => {
      const timer = setTimeout(() => resolve(latest), waitMs);
      measure()
        .finally(() => {
          clearTimeout(timer);
          current = undefined;
        })
        .then((value) => {
          latest = value;
          resolve(value);
        }, reject);
    });
    return current;
  };
}
