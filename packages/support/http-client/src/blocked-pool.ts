/** Name lookups and file reads run in libuv's thread pool, which a hung disk fills. An alert about that disk must still be sent. */
import dns, { type LookupAddress } from "node:dns";
import { access, readFileSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { isIP, type LookupFunction } from "node:net";

const waitMs = 1_000;
/** A trivial job that is waiting in the pool. */
let poolCheck: Promise<boolean> | undefined;

/** Reads a small file. While the pool is blocked, it reads a regular file on the main thread. */
export function readSmallFile(path: string): Promise<Buffer> {
  const reading = readFile(path);
  return withFallback(reading, async () => (statSync(path).isFile() ? readFileSync(path) : reading));
}

/** Works like `dns.lookup`. While the pool is blocked, it reads `/etc/hosts` and asks the name servers itself, without search domains. */
export const lookupHost: LookupFunction = (host, options, callback) => {
  const usual = new Promise<LookupAddress[]>((resolve, reject) =>
    dns.lookup(host, { ...options, all: true }, (error, all) => (error ? reject(error) : resolve(all))),
  );
  withFallback(usual, () => resolveWithoutPool(host)).then(
    (all) => (options.all ? callback(null, all) : callback(null, all[0]!.address, all[0]!.family)),
    (error: NodeJS.ErrnoException) => callback(error, ""),
  );
};

/** Starts `fallback` if `usual` is late because of the pool. If the fallback fails, the caller keeps waiting for `usual`. */
function withFallback<T>(usual: Promise<T>, fallback: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(async () => {
      if (await isPoolBlocked()) await fallback().then(resolve, () => {});
    }, waitMs);
    usual.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}

function isPoolBlocked(): Promise<boolean> {
  poolCheck ??= new Promise((resolve) => {
    const timer = setTimeout(() => resolve(true), waitMs);
    access("/", () => {
      clearTimeout(timer);
      poolCheck = undefined;
      resolve(false);
    });
  });
  return poolCheck;
}

async function resolveWithoutPool(host: string): Promise<LookupAddress[]> {
  let addresses = listedAddresses(host);
  if (addresses.length === 0)
    addresses = await dns.promises.resolve4(host).catch(() => dns.promises.resolve6(host));
  return addresses.map((address) => ({ address, family: isIP(address) }));
}

function listedAddresses(host: string): string[] {
  if (statSync("/etc/hosts", { throwIfNoEntry: false }) === undefined) return [];
  return readFileSync("/etc/hosts", "latin1")
    .split("\n")
    .flatMap((line) => {
      const [address = "", ...names] = line.replace(/#.*/, "").trim().toLowerCase().split(/\s+/);
      return isIP(address) !== 0 && names.includes(host.toLowerCase()) ? [address] : [];
    });
}
