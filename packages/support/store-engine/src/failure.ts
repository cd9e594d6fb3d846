import { StoreError, type StoreErrorCode } from "@mon/store";

const unusableCodes: readonly unknown[] = ["ENOENT", "ENOTDIR", "EEXIST", "EACCES", "EPERM", "EROFS"];

const reasons: Partial<Record<StoreErrorCode, string>> = {
  STORE_LOCKED: "another process has the store open",
  STORE_CORRUPT: "the files are damaged or incomplete",
  STORE_UNUSABLE: "the directory cannot be written",
};

/** Converts an error of the file system into a {@link StoreError}. Other back ends throw those themselves. */
export function failureOf(cause: unknown, location: string): StoreError {
  if (cause instanceof StoreError) return cause;
  const { code, message }: Partial<NodeJS.ErrnoException> = cause instanceof Error ? cause : {};
  return diskFailure(codeOfSystemError(code), message ?? String(cause), location, cause);
}

export function codeOfSystemError(code: string | undefined): StoreErrorCode {
  return unusableCodes.includes(code) ? "STORE_UNUSABLE" : "STORE_UNAVAILABLE";
}

export function diskFailure(
  code: StoreErrorCode,
  message: string,
  location: string,
  cause: unknown,
): StoreError {
  const reason = reasons[code] ?? "the disk does not read or write";
  return new StoreError(code, `${location}: ${reason}: ${message}`, { cause });
}
