/** A code block in the docs, with the settings from its mark, the HTML comment before it. */
export interface Block {
  /** The number of its first line of code, starting at 1. */
  readonly line: number;
  readonly code: string;
  /** Whether its commands are run as they are written. */
  readonly isRun: boolean;
  /** Set when its command keeps running, in a terminal of its own: `<!-- run in the background -->`. */
  readonly isBackground?: true;
  /** Commands that are run before it and that the page leaves to the reader: `<!-- run, after: … -->`. */
  readonly preparation: string;
  /** The reason from `<!-- not run: … -->`, or empty. */
  readonly reason: string;
}

/** The languages of fenced blocks that contain no commands. */
const languagesWithoutCommands = /^(?:yaml|json|promql|ini|ts)$/;

/** The blocks of a page that may hold commands, fenced or indented. */
export function blocksOf(markdown: string): Block[] {
  const lines = markdown.split("\n");
  const blocks: Block[] = [];
  let comment = "";
  for (let i = 0; i < lines.length; i++) {
    const line = lines[i]!;
    if (line.trim() === "") continue;
    if (line.startsWith("<!--")) {
      const start = i;
      while (!lines[i]!.includes("-->")) i++;
      comment = lines.slice(start, i + 1).join("\n");
      continue;
    }
    const isFenced = line.startsWith("```");
    const isIndented = line.startsWith("    ") && lines[i - 1]?.trim() === "";
    if (isFenced || isIndented) {
      const start = isFenced ? i + 1 : i;
      const isEnd = (at: number): boolean =>
        isFenced ? lines[at]! === "```" : !/^(?: {4}|\s*$)/.test(lines[at]!);
      let end = start;
      while (end < lines.length && !isEnd(end)) end++;
      const code = lines.slice(start, end).map((text) => (isFenced ? text : text.slice(4)));
      if (!languagesWithoutCommands.test(line.slice(3)))
        blocks.push({ line: start + 1, code: code.join("\n").trimEnd(), ...markOf(comment) });
      i = isFenced ? end : end - 1;
    }
    comment = "";
  }
  return blocks;
}

function markOf(comment: string): Omit<Block, "line" | "code"> {
  const run = /^<!-- run(?<background> in the background)?(?:, after:(?<preparation>.*))? ?-->$/s.exec(
    comment,
  );
  const notRun = /^<!-- not run: (?<reason>.+?) -->$/s.exec(comment);
  return {
    isRun: run !== null,
    ...(run?.groups?.background !== undefined && { isBackground: true }),
    preparation: run?.groups?.preparation?.trim() ?? "",
    reason: notRun?.groups?.reason ?? "",
  };
}

/** Joins the runnable blocks of a page into one shell script, which stops at the first failing command and names it. */
export function scriptOf(page: string, blocks: readonly Block[]): string {
  const parts = blocks
    .filter(({ isRun }) => isRun)
    .map((block) => `block="${page}:${block.line}"\n${block.preparation}\n${commandsOf(block)}\n`);
  return [
    "set -eE",
    `trap 'echo "$block: failed with $?: $BASH_COMMAND" >&2' ERR`,
    // Waits for background jobs before each command, as a reader waits until the brokers have started.
    "trap wait DEBUG",
    ...parts,
  ].join("\n");
}

/** A background block is detached from the script, and its output goes to the file that `await-output` reads. */
function commandsOf({ code, isBackground }: Block): string {
  return isBackground
    ? `setsid --fork bash -c '${code.replaceAll("'", "'\\''")}' >> /tmp/terminals 2>&1`
    : code;
}
