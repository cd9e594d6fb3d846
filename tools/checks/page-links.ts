import path from "node:path";
import { repositoryUrl } from "../build/absolute-links.ts";

/** Returns the targets of a page's links into the repository. */
function linksOf(page: string): string[] {
  return [...withoutCode(page).matchAll(/\]\(([^)\s]+)\)/g)]
    .map(([, target]) => target!)
    .filter((target) => target.startsWith(repositoryUrl) || !/^[a-z]+:/.test(target));
}

/** Returns the anchors of a page's headings, as GitHub generates them. */
function anchorsOf(page: string): Set<string> {
  const headings = withoutCode(page).matchAll(/^#+ (.+)$/gm);
  return new Set(
    [...headings].map(([, text]) =>
      text!
        .replace(/\]\([^)]*\)/g, "")
        .toLowerCase()
        .replace(/[^\p{L}\p{N} _-]/gu, "")
        .replaceAll(" ", "-"),
    ),
  );
}

/**
 * Returns the links to files or headings that do not exist.
 *
 * @param pages - pages by path
 * @param exists - whether there is a file or folder at a path
 */
export function brokenLinks(pages: ReadonlyMap<string, string>, exists: (file: string) => boolean): string[] {
  return [...pages].flatMap(([file, page]) =>
    linksOf(page)
      .filter((link) => {
        const [target = "", anchor] = link.split("#");
        const linked = linkedFile(file, target);
        const linkedPage = pages.get(linked);
        return (
          !exists(linked) ||
          (anchor !== undefined && linkedPage !== undefined && !anchorsOf(linkedPage).has(anchor))
        );
      })
      .map((link) => `${file}: ${link}`),
  );
}

function linkedFile(from: string, target: string): string {
  if (target.startsWith(repositoryUrl)) return target.slice(repositoryUrl.length);
  return target === "" ? from : path.posix.join(path.posix.dirname(from), target);
}

function withoutCode(page: string): string {
  return page.replace(/^```.*?^```$/gms, "");
}
