const code = "NEWER_VERSION";

/** Marks an error as being about data that a newer release wrote, which only an upgrade can fix. */
export function asNewerVersion<Failure extends Error>(error: Failure): Failure {
  return Object.assign(error, { code });
}

/** Returns whether an error has the code `NEWER_VERSION`. */
export function isNewerVersion(error: unknown): error is Error {
  return error instanceof Error && "code" in error && error.code === code;
}
