import { readFile } from "node:fs/promises";
import { ProviderError } from "@mon/hostmgr/scaling";

/**
 * A shell script that starts a broker at most once. The shell writes its own pid to a record and hard-links it to a name, which
 * only one process can do. It then executes the program. The record therefore exists exactly if the process was started, even if
 * the caller is killed meanwhile.
 *
 * Arguments: the folder and name of the record, then the program and its arguments.
 */
export const becomeBroker = `
folder=$1 name=$2
shift 2
boot=$(cat /proc/sys/kernel/random/boot_id)
started=$(cut -d ' ' -f 22 "/proc/$$/stat")
echo "$$ $boot $started" > "$folder/.$$" || exit
ln "$folder/.$$" "$folder/$name" 2> /dev/null
won=$?
rm "$folder/.$$"
[ $won = 0 ] && exec "$@"
`;

/** A process by id and start time, since ids are reused. */
export interface ProcessRecord {
  readonly pid: number;
  /** The id of the machine's boot, and the start time of the process in ticks since then. */
  readonly mark: string;
}

/** Reads a process record. Returns undefined if the file is missing or malformed. */
export async function readRecord(file: string): Promise<ProcessRecord | undefined> {
  const text = await contentOf(file);
  const [, pid, mark] = /^(\d+) (\S+ \d+)\n$/.exec(text ?? "") ?? [];
  return pid === undefined || mark === undefined ? undefined : { pid: Number(pid), mark };
}

/** Whether the recorded process is still running. */
export async function isRunning({ pid, mark }: ProcessRecord): Promise<boolean> {
  const stat = await contentOf(`/proc/${pid}/stat`);
  if (stat === undefined) return false;
  // The second field is the program's name in brackets, which may contain any character: parsing starts after it.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const boot = await readFile("/proc/sys/kernel/random/boot_id", "utf8");
  const [state, started] = [fields[0], fields[19]];
  return state !== "Z" && state !== "X" && `${boot.trim()} ${started}` === mark;
}

async function contentOf(file: string): Promise<string | undefined> {
  try {
    return await readFile(file, "utf8");
  } catch (error) {
    // ESRCH: the process exited while its file was read.
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ESRCH") return undefined;
    throw ProviderError.from(error);
  }
}
