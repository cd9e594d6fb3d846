import type { Context } from "./context.ts";

/**
 * Prints a warning and asks for confirmation. Without a terminal, as in a script, it only prints the warning and returns true.
 *
 * @returns false if the user does not answer yes
 */
export async function confirmed(context: Context, warning: string, question: string): Promise<boolean> {
  const { output, isInteractive, stdin } = context;
  output.note(warning);
  if (!isInteractive) return true;
  output.note(`${question} [y/N]`);
  // Leaving a `for await` loop would close the input, and a command may ask a second question.
  const { done, value } = await stdin[Symbol.asyncIterator]().next();
  return done !== true && /^\s*y(es)?\s*$/i.test(Buffer.from(value).toString());
}
