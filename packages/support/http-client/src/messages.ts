/** Returns a URL for logs and labels: without credentials, and without the values of parameters that are named like secrets. */
export function redactedUrl({ protocol, host, pathname, search }: URL): string {
  const query = search.replace(/([?&][^=&]*(?:token|key|secret|pass|auth|sig)[^=&]*=)[^&]*/gi, "$1xxxxx");
  return `${protocol}//${host}${pathname}${query}`;
}

/** Describes why a request or the reading of its response failed. */
export function failureText(error: unknown): string {
  // A host with several addresses fails with an error for each.
  if (error instanceof AggregateError) return error.errors.map(failureText).join("; ");
  if (!(error instanceof Error)) return String(error);
  return error.message === "aborted" ? "the connection was closed before the response ended" : error.message;
}
