/** Returns the message of what a source has thrown. */
export function errorText(error: unknown): string {
  return (error instanceof Error && error.message) || String(error);
}
