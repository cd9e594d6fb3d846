import { Code, ConnectError } from "@connectrpc/connect";
import { StoreError } from "@mon/store";

/** Runs a change, and says by a code why it was refused. */
export async function refusing(code: Code, change: () => Promise<void>): Promise<void> {
  try {
    await change();
  } catch (error) {
    if (error instanceof RangeError || error instanceof StoreError)
      throw new ConnectError(error.message, code);
    const reason = error instanceof Error ? error.message : String(error);
    throw new ConnectError(`the brokers could not agree on it: ${reason}`, Code.Unavailable);
  }
}
