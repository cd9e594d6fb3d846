/** Like `fetch`, but retries once when the server has closed the connection, as it does with one that was idle. */
export async function fetchAgain(url: string, init?: RequestInit): Promise<Response> {
  try {
    return await fetch(url, init);
  } catch (error) {
    const cause = error instanceof TypeError ? error.cause : undefined;
    if (!(cause instanceof Error && "code" in cause && cause.code === "UND_ERR_SOCKET")) throw error;
    return await fetch(url, init);
  }
}
